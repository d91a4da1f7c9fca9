package dev.belay.feature.backup;

import dev.belay.cluster.BackupJobHistory;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupJobs.JobAttempt;
import dev.belay.decision.backup.CompleteDiskCopies;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.JobResults.Step;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.OffsiteCopy;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.server.ServerQueryHandler;
import java.time.Clock;
import java.time.Instant;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Runs either the backups or the off-site copies of all jobs, one at a time, while this node is the
 * Raft leader. The two have separate runners, so that a slow upload delays no backup.
 */
final class JobRunner {
    private final NodeContext node;
    private final BackupService backupService;
    private final boolean offsite;
    private final BackupJobHistory history;

    /** Kept until this node has read it back from the cluster log, or the work would run again. */
    private Optional<JobAttempt> unconfirmed = Optional.empty();

    private record DueWork(
            JobResults results, NamedTarget target, VmState.Present vm, Instant dueAt) {}

    JobRunner(NodeContext node, BackupService backupService, boolean offsite) {
        this.node = node;
        this.backupService = backupService;
        this.offsite = offsite;
        this.history = node.model().backupHistory().jobs();
    }

    void poll() throws InterruptedException {
        unconfirmed =
                unconfirmed.filter(result ->
                        node.journal().isLeader()
                                && history.find(result.job())
                                        .filter(results -> !results.contains(result))
                                        .isPresent());
        if (unconfirmed.isEmpty()
                && !history.all().isEmpty()
                && node.journal().isLeader()
                && node.reader().isCaughtUp()) {
            var work =
                    history.all().stream()
                            .flatMap(this::dueWork)
                            .min(Comparator.comparing(DueWork::dueAt));
            if (work.isPresent()) {
                unconfirmed = run(work.get());
            }
        }
        if (unconfirmed.isPresent()) {
            var _ =
                    Await.result(
                            node.entities()
                                    .request(
                                            Singletons.BACKUP_JOBS,
                                            unconfirmed.get(),
                                            Optional.empty()));
        }
    }

    private Stream<DueWork> dueWork(JobResults results) {
        var now = Instant.now();
        return findTarget(results)
                .filter(target -> !offsite || target.offsite().isPresent())
                .stream()
                .flatMap(target ->
                        node.reader().vms().stream()
                                .filter(results.job()::covers)
                                .flatMap(vm ->
                                        results
                                                .nextAttemptAt(new Step(vm.name(), offsite), now)
                                                .filter(dueAt ->
                                                        !dueAt.isAfter(now)
                                                                && (offsite
                                                                        || isReadyForBackup(vm)))
                                                .map(dueAt ->
                                                        new DueWork(results, target, vm, dueAt))
                                                .stream()));
    }

    private Optional<NamedTarget> findTarget(JobResults results) {
        return node.reader().state(Singletons.BACKUP_JOBS).findTarget(results.job().target());
    }

    /** A VM that is busy with a migration or another backup just waits, without an alert. */
    private boolean isReadyForBackup(VmState.Present vm) {
        return CompleteDiskCopies.isWorthTrying(vm, node.reader().view())
                && vm.vm().jobs().isEmpty()
                && DiskJobConflicts.jobRejectionReason(vm, node.reader().view()).isEmpty();
    }

    private Optional<JobAttempt> run(DueWork work) throws InterruptedException {
        var job = work.results().job();
        var startedAt = Instant.now();
        var reply =
                offsite
                        ? CompletableFuture.completedFuture(startCopy(work))
                        : backupService.start(
                                work.vm(),
                                BackupParametersFactory.create(
                                        node.reader(),
                                        work.vm().spec(),
                                        work.target().directory(),
                                        job.keepLast(),
                                        startedAt),
                                job.options());
        BooleanSupplier shouldContinue =
                () ->
                        node.journal().isLeader()
                                && history.find(job.name())
                                        .flatMap(this::findTarget)
                                        .equals(Optional.of(work.target()));
        return new BackupMonitor(
                        node.system(), Clock.systemUTC(), startedAt, offsite, shouldContinue)
                .awaitResult(reply)
                .map(attempt ->
                        new JobAttempt(
                                job.name(),
                                work.results().round(),
                                work.vm().name(),
                                offsite,
                                attempt));
    }

    /** Uses the first server that has the backup. */
    private Reply<Source<ProgressLine, ?>> startCopy(DueWork work) {
        var job = work.results().job();
        var vm = work.vm().name();
        var copy =
                new OffsiteCopy(
                        work.results().uncopiedBackup(vm).orElseThrow(),
                        work.target().offsite().orElseThrow(),
                        job.keepLast(),
                        job.retention());
        for (var server : node.servers().reachableServers()) {
            var reply =
                    Await.result(
                            node.servers()
                                    .openStream(
                                            server,
                                            replyTo ->
                                                    new ServerQueryHandler.CopyOffsite(
                                                            copy, replyTo))
                                    .exceptionally(_ -> Reply.conflict("no response")));
            if (reply instanceof Reply.Done<?>) {
                return reply.map(streams ->
                        node.tasks()
                                .track(
                                        "backUpVm",
                                        "Off-site copy of " + vm,
                                        Optional.of(vm),
                                        ProgressChannel.decode(streams)
                                                .map(line -> withServer(line, server))));
            }
        }
        return Reply.conflict("No server that is up can read " + copy.directory());
    }

    private static ProgressLine withServer(ProgressLine line, ServerName server) {
        if (line.done()) {
            return ProgressLine.succeeded(
                            Map.of("server", server.value(), "folder", line.backupDirectory()))
                    .withWarning(line.warning());
        }
        return line.error()
                .map(error -> ProgressLine.failed("On %s: %s".formatted(server, error)))
                .orElse(line);
    }
}
