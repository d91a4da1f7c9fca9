package dev.belay.feature.backup;

import static java.util.stream.Collectors.joining;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.DiskJob;
import dev.belay.decision.backup.BackupCopyRanking;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.CompleteDiskCopies;
import dev.belay.decision.vm.lifecycle.DiskJobAdmission;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.feature.vm.DiskJobRecorder;
import dev.belay.feature.vm.StoppedCopyInspector;
import dev.belay.feature.vm.VmQueries;
import dev.belay.http.HandlerGroup;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.VmSpec;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.javadsl.Source;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a backup on the first server that can create it, and records the result in the cluster
 * log.
 */
record BackupStarter(
        ClusterReader reader,
        EntityRequests entities,
        ServerQueries servers,
        BackupHistory history,
        ActorSystem<?> system)
        implements BackupService {
    private static final Logger LOG = LoggerFactory.getLogger(BackupStarter.class);

    private static final Duration SHARED_STORAGE_TIMEOUT = Duration.ofSeconds(10);

    @Override
    public CompletionStage<Reply<Source<ProgressLine, ?>>> start(
            VmState.Present state, BackupParameters parameters, BackupOptions options) {
        // Run outside the HandlerGroup, whose HTTP handlers take turns on the CPU. Starting a
        // backup may freeze the guest's file systems, and waiting for other handlers would prolong
        // the freeze.
        return CompletableFuture.supplyAsync(
                () -> startBlocking(state, parameters, options), Thread::startVirtualThread);
    }

    private Reply<Source<ProgressLine, ?>> startBlocking(
            VmState.Present state, BackupParameters parameters, BackupOptions options) {
        var spec = state.spec();
        boolean isStopped = state instanceof VmState.Stopped;
        var diskCopies = CompleteDiskCopies.of(state, reader.view());
        boolean reportsFreeze = !isStopped && reader.supports(ClusterFeature.FREEZE_REPORTS);
        var historyContext =
                history.contextFor(spec, parameters.directory(), options)
                        .map(context -> context.withIsFreezeReported(reportsFreeze))
                        .map(context ->
                                reader.supports(ClusterFeature.BACKUP_LINEAGE)
                                        ? context.withEarlierVmIds(history.earlierIds(spec.name()))
                                                .withRenamedVmIds(
                                                        history.idsRenamedFrom(spec.name()))
                                        : context);
        var refusal =
                BackupParameters.unsupportedReason(spec)
                        .or(() -> BackupParameters.reasonToStopFirst(spec).filter(_ -> !isStopped))
                        .or(() -> DiskJobAdmission.rejectionReason(state, reader.view()))
                        .or(() ->
                                Optional.of(CompleteDiskCopies.unavailableReason(state))
                                        .filter(_ -> diskCopies.isEmpty()))
                        .or(() ->
                                Optional.of(
                                                "This node is still catching up on the cluster log. Try again in a moment")
                                        .filter(_ -> historyContext.isEmpty()));
        if (refusal.isPresent()) {
            return Reply.conflict(refusal.get());
        }
        var candidates =
                BackupCopyRanking.rank(
                        state.vm(),
                        diskCopies,
                        isStopped
                                ? new StoppedCopyInspector(reader, entities, servers)
                                        .inspectForBackup(state.vm())
                                : Map.of());
        var jobs =
                candidates.stream()
                        .map(candidate ->
                                jobFor(
                                        reader,
                                        parameters,
                                        candidate.disks(),
                                        historyContext,
                                        candidate.doubt()))
                        .toList();
        var startReply =
                isStopped
                        ? startOnFirstAvailable(spec, jobs, Source.empty())
                                .<Source<ProgressLine, ?>>map(
                                        progress -> endWhenStarted(spec, progress))
                        : new FileSystemFreeze(
                                        new VmQueries(reader, servers)::openGuestStreams,
                                        system,
                                        reportsFreeze)
                                .withFrozenFileSystems(
                                        state,
                                        options.runsUnattended(),
                                        report ->
                                                startOnFirstAvailable(
                                                        spec,
                                                        jobs,
                                                        reportsFreeze ? report : Source.empty()));
        boolean usesVss = !isStopped && spec.guestAgent() && spec.guestOs() == GuestOs.WINDOWS;
        return usesVss && !history.hasBackup(spec.name())
                ? FileSystemFreeze.withWarning(startReply, FileSystemFreeze.VSS_WARNING)
                : startReply;
    }

    static BackupJob jobFor(
            ClusterReader reader,
            BackupParameters parameters,
            BackupJob.Disks disks,
            Optional<BackupContext> context,
            Optional<String> sourceDoubt) {
        if (sourceDoubt.isEmpty() || reader.supports(ClusterFeature.BACKUP_INTEGRITY)) {
            return new BackupJob(
                    parameters, disks, context.map(known -> known.withSourceDoubt(sourceDoubt)));
        }
        // An older server cannot record the doubt, but at least this backup replaces no other.
        LOG.warn("backup {} is doubtful, because {}", parameters.directory(), sourceDoubt.get());
        return new BackupJob(
                new BackupParameters(
                        parameters.directory(),
                        parameters.specification(),
                        0,
                        parameters.protectedDirectories()),
                disks,
                context);
    }

    /** A VM may start on any server while its shared disks are read, which spoils the backup. */
    private Source<ProgressLine, ?> endWhenStarted(VmSpec spec, Source<ProgressLine, ?> progress) {
        if (!spec.hasWritableSharedDisk()) {
            return progress;
        }
        var failure =
                ProgressLine.failed("The VM was started during the backup. Run the backup again.");
        return progress.map(line -> !line.done() && shouldRun(spec.name()) ? failure : line)
                .takeWhile(line -> !line.equals(failure), true);
    }

    private boolean shouldRun(VmName name) {
        return reader.vms().stream().anyMatch(vm -> vm.name().equals(name) && vm.vm().shouldRun());
    }

    /**
     * Tries the jobs, one per server with a complete disk copy, until a server accepts. If all
     * refuse, the reply lists their reasons.
     */
    private Reply<Source<ProgressLine, ?>> startOnFirstAvailable(
            VmSpec spec, List<BackupJob> jobs, Source<ProgressLine, NotUsed> freezeReport) {
        var extraTimeout = spec.hasWritableSharedDisk() ? SHARED_STORAGE_TIMEOUT : Duration.ZERO;
        var serversByRefusal = new LinkedHashMap<String, String>();
        for (var job : jobs) {
            var reply = recordDiskJob(job, send(job, extraTimeout, freezeReport));
            if (!(reply instanceof Reply.Refused<Source<ProgressLine, ?>>(_, var reason, _))) {
                return reply.map(progress -> recordOnCompletion(job, progress));
            }
            serversByRefusal.merge(
                    reason,
                    job.disks().server().value(),
                    (previousServers, server) -> previousServers + " and " + server);
        }
        return Reply.conflict(
                serversByRefusal.entrySet().stream()
                        .map(refusal ->
                                "On %s: %s"
                                        .formatted(
                                                refusal.getValue(),
                                                refusal.getKey().replaceFirst("\\.$", "")))
                        .collect(joining(". ")));
    }

    /** Records the started backup in the VM's state, if the VM is running. */
    private Reply<Source<ProgressLine, ?>> recordDiskJob(
            BackupJob job, Reply<Source<ProgressLine, ?>> reply) {
        boolean isSnapshot =
                job.context().flatMap(context -> context.options().snapshotName()).isPresent();
        return job.disks() instanceof BackupJob.DisksInUse(var replicaId)
                ? new DiskJobRecorder(entities)
                        .recordIfStarted(
                                reply,
                                isSnapshot ? DiskJob.Kind.SNAPSHOT : DiskJob.Kind.BACKUP,
                                replicaId)
                : reply;
    }

    private Reply<Source<ProgressLine, ?>> send(
            BackupJob job, Duration extraTimeout, Source<ProgressLine, NotUsed> freezeReport) {
        var server = job.disks().server();
        if (!servers.reachableServers().contains(server)) {
            return Reply.conflict("the server is unreachable; bring it back online");
        }
        try {
            return HandlerGroup.await(
                            servers.openStream(
                                    server,
                                    replyTo -> new ServerQueryHandler.StartBackup(job, replyTo),
                                    extraTimeout))
                    .map(streams -> ProgressChannel.decode(streams, freezeReport));
        } catch (RuntimeException _) {
            return Reply.conflict(
                    "the request timed out; check that the server is up and the backup storage is responding");
        }
    }

    /** Records the completed backup in the cluster log before emitting the last progress line. */
    private Source<ProgressLine, ?> recordOnCompletion(
            BackupJob job, Source<ProgressLine, ?> progress) {
        return progress.mapAsync(1, line -> recordIfDone(job, line)).mapConcat(lines -> lines);
    }

    private CompletionStage<List<ProgressLine>> recordIfDone(BackupJob job, ProgressLine line) {
        if (!line.done()) {
            return CompletableFuture.completedFuture(List.of(line));
        }
        var backup =
                new StoredBackup(
                        new ServerName(line.server()),
                        line.backupDirectory(),
                        line.result().path("mountPoint").asString(""),
                        line.result().path("fileSystem").asString(""),
                        line.removedBackups());
        // The name may belong to another VM by now.
        var vmId =
                job.context()
                        .filter(_ -> reader.supports(ClusterFeature.BACKUP_LINEAGE))
                        .map(BackupContext::vmId)
                        .orElse("");
        return entities.request(
                        Singletons.BACKUP_PLANS,
                        new BackupPlanInput.RecordBackup(job.disks().vm(), backup, vmId),
                        Optional.empty())
                .handle((_, failure) ->
                        failure == null
                                ? List.of(line)
                                : List.of(notRecordedWarning(backup, failure), line));
    }

    private static ProgressLine notRecordedWarning(StoredBackup backup, Throwable failure) {
        LOG.warn("backup {} may not be recorded in the cluster log", backup.directory(), failure);
        return ProgressLine.ofWarning(
                "the backup is complete, but the cluster may not have recorded it, so the next backup may not detect a missing mount");
    }
}
