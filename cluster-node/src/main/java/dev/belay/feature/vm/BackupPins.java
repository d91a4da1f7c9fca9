package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupSources;
import dev.belay.http.ApiContext;
import dev.belay.http.Carrier;
import dev.belay.http.ProblemException;
import dev.belay.job.Progress;
import dev.belay.model.VmSpec;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.apache.pekko.stream.javadsl.Source;

/** Protects backups from removal until a VM in the cluster log refers to them (safety.md 33). */
public record BackupPins(ClusterReader reader, EntityRequests entities, Carrier carrier) {
    public BackupPins(ApiContext api) {
        this(api.reader(), api.entities(), api.carrier());
    }

    /** Takes or renews a pin. Does nothing until the cluster version has pins. */
    public void pin(String id, String folder) {
        request(new BackupLocks.LockBackup(id, folder, false));
    }

    /** Never fails, because a pin that stays behind expires. */
    public void unpin(String id) {
        try {
            request(new BackupLocks.UnlockBackup(id));
        } catch (ProblemException _) {
            // Left to expire.
        }
    }

    private void request(BackupLocks.Input input) {
        if (reader.version() < BackupLocks.SINCE) {
            return;
        }
        var reply =
                carrier.answered(
                        entities.request(Singletons.BACKUP_LOCKS, input, Optional.empty()));
        Carrier.done(
                reply,
                Carrier.conflict(VmResource.UNCHANGED, "Try again, or choose another backup."));
    }

    /** Pins the backups that these VMs start from, while {@code commit} checks and stores them. */
    <T> T around(List<VmSpec> specs, Supplier<T> commit) {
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

    private <T> T around(String folder, Supplier<T> commit) {
        var id = UUID.randomUUID().toString();
        boolean isUnknown = false;
        try {
            pin(id, folder);
            return commit.get();
        } catch (RuntimeException | Error e) {
            isUnknown = VmCreation.isUnknown(e);
            throw e;
        } finally {
            // A request with an unknown outcome may still be committed, so its pin is left to
            // expire.
            if (!isUnknown) {
                unpin(id);
            }
        }
    }

    /** Pins a backup before an operation starts, and until its progress stream ends. */
    public Source<Progress, ?> during(String folder, Supplier<Source<Progress, ?>> start) {
        var id = UUID.randomUUID().toString();
        try {
            pin(id, folder);
            return start.get().watchTermination((_, end) -> hold(id, folder, end));
        } catch (RuntimeException e) {
            unpin(id);
            throw e;
        }
    }

    private CompletionStage<?> hold(String id, String folder, CompletionStage<?> end) {
        var renewal =
                new PeriodicTask(
                        "backup-pin",
                        "renew the pin of " + folder,
                        BackupLocks.RENEWAL,
                        () -> BackupLocks.RENEWAL,
                        () -> pin(id, folder));
        renewal.start();
        return end.whenCompleteAsync(
                (_, _) -> {
                    renewal.close();
                    unpin(id);
                },
                Thread::startVirtualThread);
    }
}
