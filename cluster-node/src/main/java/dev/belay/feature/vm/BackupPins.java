package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupSources;
import dev.belay.http.ApiContext;
import dev.belay.http.Carrier;
import dev.belay.http.Faults;
import dev.belay.http.ProblemException;
import dev.belay.job.Progress;
import dev.belay.model.VmSpec;
import dev.belay.os.PeriodicTask;
import dev.belay.os.Waiting;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.apache.pekko.stream.javadsl.Source;

/** Protects backups from removal until a VM in the cluster log refers to them (safety.md 33). */
public record BackupPins(ClusterReader reader, EntityRequests entities, Carrier carrier) {
    public BackupPins(ApiContext api) {
        this(api.reader(), api.entities(), api.carrier());
    }

    /** Takes or renews a pin. Does nothing until the cluster version has pins. */
    public CompletionStage<Void> pin(String id, String folder) {
        return request(new BackupLocks.LockBackup(id, folder, false));
    }

    /** Never fails, because a pin that stays behind expires. */
    public CompletionStage<Void> unpin(String id) {
        return request(new BackupLocks.UnlockBackup(id)).exceptionally(_ -> null);
    }

    private CompletionStage<Void> request(BackupLocks.Input input) {
        if (reader.version() < BackupLocks.SINCE) {
            return CompletableFuture.allOf();
        }
        return carrier.within(entities.request(Singletons.BACKUP_LOCKS, input, Optional.empty()))
                .exceptionally(failure -> {
                    throw new ProblemException(Faults.notAnswering(failure));
                })
                .thenAccept(reply ->
                        Carrier.done(
                                reply,
                                Carrier.conflict(
                                        VmResource.UNCHANGED,
                                        "Try again, or choose another backup.")));
    }

    /** Pins the backups that these VMs start from, while {@code commit} checks and stores them. */
    <T> CompletionStage<T> around(List<VmSpec> specs, Supplier<CompletionStage<T>> commit) {
        var work = commit;
        for (var folder :
                specs.stream()
                        .flatMap(spec -> BackupSources.of(spec).stream())
                        .distinct()
                        .toList()) {
            var inner = work;
            work = () -> around(folder, inner);
        }
        return work.get();
    }

    private <T> CompletionStage<T> around(String folder, Supplier<CompletionStage<T>> commit) {
        var id = UUID.randomUUID().toString();
        var result = pin(id, folder).thenCompose(_ -> commit.get());
        // A request with an unknown outcome may still be committed, so its pin is left to expire.
        return result.handle((_, failure) -> failure != null && VmCreation.isUnknown(failure))
                .thenCompose(unknown -> unknown ? result : unpin(id).thenCompose(_ -> result));
    }

    /** Pins a backup before an operation starts, and until its progress stream ends. */
    public CompletionStage<Source<Progress, ?>> during(
            String folder, Supplier<CompletionStage<Source<Progress, ?>>> start) {
        var id = UUID.randomUUID().toString();
        return pin(id, folder)
                .thenCompose(_ -> start.get())
                .exceptionallyCompose(failure ->
                        unpin(id).thenCompose(_ -> CompletableFuture.failedFuture(failure)))
                .thenApply(lines -> lines.watchTermination((_, end) -> hold(id, folder, end)));
    }

    private CompletionStage<Void> hold(String id, String folder, CompletionStage<?> end) {
        var renewal =
                new PeriodicTask(
                        "backup-pin",
                        "renew the pin of " + folder,
                        BackupLocks.RENEWAL,
                        () -> BackupLocks.RENEWAL,
                        () -> Waiting.reply(pin(id, folder)));
        renewal.start();
        return end.handle((_, _) -> id).thenRun(renewal::close).thenCompose(_ -> unpin(id));
    }
}
