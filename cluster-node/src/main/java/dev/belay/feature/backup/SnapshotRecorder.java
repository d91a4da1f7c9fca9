package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.job.ProgressLine;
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

/**
 * Records the start and the outcome of each snapshot in the cluster log. Each node records the
 * snapshots that were requested through it. This class is thread-safe.
 */
public final class SnapshotRecorder {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(5);

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final BackupOwners owners;
    private final ServerName self;

    /**
     * The latest state of each snapshot attempt that this process started, by ID. An entry is
     * removed once the cluster log contains its outcome.
     */
    private final Map<String, SnapshotRecord> attempts = new ConcurrentHashMap<>();

    public SnapshotRecorder(
            ClusterReader reader, EntityRequests entities, BackupOwners owners, ServerName self) {
        this.reader = reader;
        this.entities = entities;
        this.owners = owners;
        this.self = self;
    }

    /**
     * Reserves the snapshot's name, starts the snapshot, and records how its progress stream ends.
     *
     * @param owner the VM to which the snapshot belongs
     */
    Source<ProgressLine, ?> takeSnapshot(
            BackupOwner owner, String name, Supplier<Source<ProgressLine, ?>> startSnapshot) {
        var vm = owner.vm();
        var id = UUID.randomUUID().toString();
        var attempt = new SnapshotRecord(id, owner.id(), name, Instant.now(), self, "", "");
        attempts.put(id, attempt);
        try {
            if (!store(vm, attempt)) {
                throw SnapshotResource.conflict(
                        "The name '%s' was just taken, or the cluster is not responding."
                                .formatted(name),
                        "Check with belay vm snapshots %s, and try again.".formatted(vm));
            }
            return withOutcomeRecording(vm, attempt, startSnapshot.get());
        } catch (RuntimeException e) {
            HandlerGroup.await(
                    recordOutcome(
                            vm,
                            attempt.asFailed(ExceptionMapper.toProblem(e, "snapshot").detail())));
            throw e;
        }
    }

    private Source<ProgressLine, ?> withOutcomeRecording(
            VmName vm, SnapshotRecord attempt, Source<ProgressLine, ?> progressLines) {
        return progressLines
                .mapAsync(1, line -> onProgress(vm, attempt, line).thenApply(_ -> line))
                .watchTermination((_, termination) ->
                        termination
                                .handle((_, failure) ->
                                        failure == null
                                                ? "The snapshot was canceled"
                                                : "Lost the connection to the server that was saving it")
                                .thenCompose(cause -> recordOutcome(vm, attempt.asFailed(cause))));
    }

    private CompletionStage<?> onProgress(
            VmName vm, SnapshotRecord attempt, ProgressLine progress) {
        if (progress.done()) {
            return recordOutcome(
                    vm,
                    attempt.asSaved(new ServerName(progress.server()), progress.backupDirectory()));
        }
        return progress.error().isPresent()
                ? recordOutcome(vm, attempt.asFailed(progress.error().get()))
                : CompletableFuture.allOf();
    }

    /** Records an attempt's first outcome and ignores later ones. This method does not block. */
    private CompletionStage<?> recordOutcome(VmName vm, SnapshotRecord outcome) {
        var current = attempts.get(outcome.id());
        return current != null
                        && current.pending()
                        && attempts.replace(outcome.id(), current, outcome)
                ? HandlerGroup.supplyAsync(() -> store(vm, outcome))
                : CompletableFuture.allOf();
    }

    /**
     * Writes the record to the cluster log, and waits until it is visible on this node. Returns
     * false on timeout.
     */
    boolean store(VmName vm, SnapshotRecord record) {
        var isStored =
                commit(
                        new BackupPlanInput.RecordSnapshot(vm, record),
                        Optional.empty(),
                        () ->
                                record.failed()
                                        ? storedRecords(record.vmId())
                                                .noneMatch(stored ->
                                                        stored.pending()
                                                                && stored.id().equals(record.id()))
                                        : storedRecords(record.vmId()).anyMatch(record::equals));
        if (isStored && !record.pending()) {
            attempts.remove(record.id());
        }
        return isStored;
    }

    /**
     * Records that a snapshot or backup was removed, and returns whether the cluster confirmed the
     * record.
     */
    boolean recordRemoval(BackupOwner owner, String name, String directory, Caller caller) {
        var input = new BackupPlanInput.RemoveBackup(owner.vm(), owner.id(), name, directory);
        return commit(
                input,
                Optional.of(caller.auditRecord(input)),
                () ->
                        storedRecords(owner.id())
                                .noneMatch(stored -> stored.isReplacedBy(name, directory)));
    }

    private boolean commit(
            BackupPlanInput input, Optional<AuditRecord> audit, BooleanSupplier isVisible) {
        try {
            HandlerGroup.await(entities.request(Singletons.BACKUP_PLANS, input, audit));
        } catch (RuntimeException _) {
            // The request may have been committed despite the error, so poll for its effect anyway.
        }
        return HandlerGroup.pollUntil(CATCH_UP_TIMEOUT, isVisible);
    }

    private Stream<SnapshotRecord> storedRecords(String vmId) {
        return owners.findById(vmId).stream().flatMap(owner -> owner.snapshots().stream());
    }

    /**
     * Records an outcome for snapshots that are no longer running but are still pending in the
     * cluster log. This method blocks.
     */
    void finalizeAbandonedSnapshots(boolean isLeader) {
        // An attempt that completes during the loop is removed from the attempts map. Without this
        // copy, it would look abandoned.
        var attemptsBeforeLoop = Map.copyOf(attempts);
        owners.pendingSnapshots()
                .forEach((pending, vm) -> {
                    var abandoned =
                            pending.asFailed(
                                    "Node %s, which ran the snapshot's task, restarted or became unreachable"
                                            .formatted(pending.node()));
                    var outcome =
                            attempts.getOrDefault(
                                    pending.id(),
                                    attemptsBeforeLoop.getOrDefault(pending.id(), abandoned));
                    boolean isResponsible =
                            pending.node().equals(self)
                                    || (isLeader && !isReachable(pending.node()));
                    if (isResponsible && !outcome.pending()) {
                        store(vm, outcome);
                    }
                });
    }

    private boolean isReachable(ServerName name) {
        return reader.nodes().stream()
                .anyMatch(node -> node.name().equals(name) && node.reachable());
    }
}
