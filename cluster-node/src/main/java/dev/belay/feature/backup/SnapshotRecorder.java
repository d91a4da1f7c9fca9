package dev.belay.feature.backup;

import dev.belay.http.Handlers;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.http.Caller;
import dev.belay.http.Faults;
import dev.belay.job.Progress;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Source;

/** Records in the cluster log how the snapshots that this node takes begin and end. Thread-safe. */
public final class SnapshotRecorder {
    private static final Duration CATCH_UP = Duration.ofSeconds(5);

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final BackupOwners owners;
    private final ServerName self;

    /** The latest state of each attempt of this process, until the cluster log has its outcome. */
    private final Map<String, SnapshotRecord> attempts = new ConcurrentHashMap<>();

    public SnapshotRecorder(
            ClusterReader reader, EntityRequests entities, BackupOwners owners, ServerName self) {
        this.reader = reader;
        this.entities = entities;
        this.owners = owners;
        this.self = self;
    }

    /** Reserves the name, starts the snapshot, and records how its progress stream ends. */
    Source<Progress, ?> take(BackupOwner owner, String name, Supplier<Source<Progress, ?>> start) {
        if (reader.version() < SnapshotRecord.SINCE) {
            return start.get();
        }
        var vm = owner.vm();
        var id = UUID.randomUUID().toString();
        var attempt = new SnapshotRecord(id, owner.id(), name, Instant.now(), self, "", "");
        attempts.put(id, attempt);
        try {
            if (!record(vm, attempt)) {
                throw SnapshotResource.conflict(
                        "The name '%s' was just taken, or the cluster is not responding."
                                .formatted(name),
                        "Check with belay vm snapshots %s, and try again.".formatted(vm));
            }
            return follow(vm, attempt, start.get());
        } catch (RuntimeException e) {
            Handlers.await(end(vm, attempt.failedWith(Faults.problem(e, "snapshot").detail())));
            throw e;
        }
    }

    private Source<Progress, ?> follow(
            VmName vm, SnapshotRecord attempt, Source<Progress, ?> lines) {
        return lines.mapAsync(1, line -> observe(vm, attempt, line).thenApply(_ -> line))
                .watchTermination((_, over) ->
                        over.handle((_, failure) ->
                                        failure == null
                                                ? "The snapshot was canceled"
                                                : "Lost the connection to the server that was saving it")
                                .thenCompose(cause -> end(vm, attempt.failedWith(cause))));
    }

    private CompletionStage<?> observe(VmName vm, SnapshotRecord attempt, Progress step) {
        if (step.done()) {
            return end(vm, attempt.savedIn(new ServerName(step.server()), step.folder()));
        }
        return step.error().isPresent()
                ? end(vm, attempt.failedWith(step.error().get()))
                : CompletableFuture.allOf();
    }

    /** Records the first outcome of an attempt, and ignores later ones. Does not block. */
    private CompletionStage<?> end(VmName vm, SnapshotRecord outcome) {
        var known = attempts.get(outcome.id());
        return known != null && known.pending() && attempts.replace(outcome.id(), known, outcome)
                ? Handlers.start(() -> record(vm, outcome))
                : CompletableFuture.allOf();
    }

    /** Returns whether the record took effect, once this node has read it back. */
    boolean record(VmName vm, SnapshotRecord record) {
        var isStored =
                commit(
                        new BackupPlanInput.RecordSnapshot(vm, record),
                        Optional.empty(),
                        () ->
                                record.failed()
                                        ? records(record.vmId())
                                                .noneMatch(old ->
                                                        old.pending()
                                                                && old.id().equals(record.id()))
                                        : records(record.vmId()).anyMatch(record::equals));
        if (isStored && !record.pending()) {
            attempts.remove(record.id());
        }
        return isStored;
    }

    /** Records a removal, and returns whether the cluster confirmed it. */
    boolean remove(BackupOwner owner, String name, String folder, Caller caller) {
        var input = new BackupPlanInput.RemoveBackup(owner.vm(), owner.id(), name, folder);
        return reader.version() < SnapshotRecord.SINCE
                ? true
                : commit(
                        input,
                        Optional.of(caller.asks(input)),
                        () -> records(owner.id()).noneMatch(old -> old.isReplacedBy(name, folder)));
    }

    private boolean commit(BackupPlanInput input, Optional<Asked> by, BooleanSupplier isVisible) {
        try {
            Handlers.await(entities.request(Singletons.BACKUPS, input, by));
        } catch (RuntimeException _) {
            // The outcome is unknown, so only the cluster log can tell.
        }
        return Handlers.until(CATCH_UP, isVisible);
    }

    private Stream<SnapshotRecord> records(String vmId) {
        return owners.withId(vmId).stream().flatMap(owner -> owner.snapshots().stream());
    }

    /** Ends the pending snapshots that no node is following any more. Blocks. */
    void endAbandoned(boolean isLeader) {
        // Read first: an attempt leaves this map only after it has stopped being pending.
        var before = Map.copyOf(attempts);
        owners.pendingSnapshots()
                .forEach((pending, vm) -> {
                    var lost =
                            pending.failedWith(
                                    "Node %s, which ran its task, restarted or became unreachable"
                                            .formatted(pending.node()));
                    var outcome =
                            attempts.getOrDefault(
                                    pending.id(), before.getOrDefault(pending.id(), lost));
                    boolean isResponsible =
                            pending.node().equals(self)
                                    || (isLeader && !isReachable(pending.node()));
                    if (isResponsible && !outcome.pending()) {
                        record(vm, outcome);
                    }
                });
    }

    private boolean isReachable(ServerName name) {
        return reader.nodes().stream()
                .anyMatch(node -> node.name().equals(name) && node.reachable());
    }
}
