package dev.belay.feature.backup;

import dev.belay.http.Handlers;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.backup.BackupWriter;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.Singletons;
import dev.belay.decision.DiskJob;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.CompleteCopies;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.feature.vm.DiskHold;
import dev.belay.feature.vm.VmQueries;
import dev.belay.job.Progress;
import dev.belay.job.ProgressLines;
import dev.belay.model.BackupOptions;
import dev.belay.model.GuestSystem;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.server.ServerDesk;
import dev.belay.server.ServerNode;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.javadsl.Source;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts a backup on the first server that can make it, and records the result in the journal. */
record BackupStarter(
        ClusterReader reader,
        EntityRequests entities,
        ServerQueries servers,
        BackupHistory history,
        ActorSystem<?> system)
        implements Backups {
    private static final Logger LOG = LoggerFactory.getLogger(BackupStarter.class);

    /** The cluster version that brought {@link BackupJob}. */
    private static final int JOBS_SINCE = 3;

    @Override
    public CompletionStage<Reply<Source<Progress, ?>>> start(
            VmState.Present vm, BackupOrder order, BackupOptions options) {
        return Handlers.start(() -> startBlocking(vm, order, options));
    }

    private Reply<Source<Progress, ?>> startBlocking(
            VmState.Present vm, BackupOrder order, BackupOptions options) {
        var spec = vm.vm().spec();
        boolean isStopped = vm instanceof VmState.Stopped;
        boolean isUpdating = reader.versionRefusal(JOBS_SINCE).isPresent();
        var copies = CompleteCopies.of(vm);
        var known = history.of(spec, order.folder(), options);
        var refusal =
                reader.versionRefusal(isStopped ? JOBS_SINCE : DailyBackups.SINCE)
                        .or(() -> BackupOrder.refusal(spec))
                        .or(() -> DiskHolds.refusal(vm, reader.view()))
                        .or(() -> Optional.of(CompleteCopies.why(vm)).filter(_ -> copies.isEmpty()))
                        .or(() ->
                                Optional.of(
                                                "This node is still catching up on the cluster log. Try again in a moment")
                                        .filter(_ -> known.isEmpty()));
        if (refusal.isPresent()) {
            return Reply.conflict(refusal.get());
        }
        var jobs =
                copies.stream()
                        .map(disks -> new BackupJob(order, disks, known.filter(_ -> !isUpdating)))
                        .toList();
        var started =
                isStopped
                        ? first(jobs)
                        : new FileSystemFreeze(new VmQueries(reader, servers)::open, system)
                                .around(
                                        vm,
                                        options.series().equals(BackupOptions.DAILY.series()),
                                        () -> first(jobs));
        boolean usesVss = !isStopped && spec.guestAgent() && spec.system() == GuestSystem.WINDOWS;
        var begun =
                usesVss && !history.hasBackup(spec.name())
                        ? FileSystemFreeze.withWarning(started, FileSystemFreeze.VSS_WARNING)
                        : started;
        return isUpdating && order.keep() > 0
                ? FileSystemFreeze.withWarning(begun, BackupWriter.RETENTION_PAUSED)
                : begun;
    }

    /** Tries the copies in turn. If all refuse, lists the servers for each reason. */
    private Reply<Source<Progress, ?>> first(List<BackupJob> jobs) {
        var refusals = new LinkedHashMap<String, String>();
        for (var job : jobs) {
            var answer = hold(job, send(job));
            if (!(answer instanceof Reply.Refused<Source<Progress, ?>>(_, var why))) {
                return job.history().isPresent()
                        ? answer.map(steps -> recorded(job.disks().vm(), steps))
                        : answer;
            }
            refusals.merge(
                    why, job.disks().server().value(), (one, other) -> one + " and " + other);
        }
        return Reply.conflict(
                refusals.entrySet().stream()
                        .map(refusal ->
                                "On %s: %s"
                                        .formatted(
                                                refusal.getValue(),
                                                refusal.getKey().replaceFirst("\\.$", "")))
                        .collect(Collectors.joining(". ")));
    }

    private Reply<Source<Progress, ?>> hold(BackupJob job, Reply<Source<Progress, ?>> answer) {
        boolean isSnapshot = job.history().flatMap(known -> known.options().snapshot()).isPresent();
        return job.disks() instanceof BackupJob.InUse(var copy)
                ? new DiskHold(reader, entities)
                        .after(
                                answer,
                                isSnapshot ? DiskJob.Kind.SNAPSHOT : DiskJob.Kind.BACKUP,
                                copy)
                : answer;
    }

    private Reply<Source<Progress, ?>> send(BackupJob job) {
        var server = job.disks().server();
        if (!servers.reachable().contains(server)) {
            return Reply.conflict("the server is unreachable; bring it back online");
        }
        try {
            return Handlers.await(servers.open(server, replyTo -> request(job, replyTo)))
                    .map(ProgressLines::decode);
        } catch (RuntimeException _) {
            return Reply.conflict(
                    "the request timed out; check that the server is up and the backup storage is responding");
        }
    }

    private static ServerNode.Message request(
            BackupJob job, ActorRef<ServerDesk.GuestOpened> replyTo) {
        if (job.history().isEmpty() && job.disks() instanceof BackupJob.InUse(var replica)) {
            // A 0.2.0 server would prune by name, so it is told to keep all.
            return new ServerDesk.BackUp(
                    replica,
                    new BackupOrder(job.order().folder(), job.order().specification(), 0, Set.of()),
                    replyTo);
        }
        return new ServerDesk.StartBackup(job, replyTo);
    }

    /** Holds the last line back until the journal has the backup. */
    private Source<Progress, ?> recorded(VmName vm, Source<Progress, ?> steps) {
        return steps.mapAsync(1, step -> record(vm, step)).mapConcat(updates -> updates);
    }

    private CompletionStage<List<Progress>> record(VmName vm, Progress step) {
        if (!step.done()) {
            return CompletableFuture.completedFuture(List.of(step));
        }
        var backup =
                new StoredBackup(
                        new ServerName(step.server()),
                        step.folder(),
                        step.result().path("mountPoint").asText(),
                        step.result().path("fileSystem").asText(),
                        step.removed());
        return entities.request(
                        Singletons.BACKUPS,
                        new BackupPlanInput.RecordBackup(vm, backup),
                        Optional.empty())
                .handle((_, failure) ->
                        failure == null
                                ? List.of(step)
                                : List.of(unrecorded(backup, failure), step));
    }

    private static Progress unrecorded(StoredBackup backup, Throwable failure) {
        LOG.warn("backup {} may not be recorded in the cluster log", backup.folder(), failure);
        return Progress.ofWarning(
                "the backup is complete, but the cluster may not have recorded it, so the next backup may not detect a missing mount");
    }
}
