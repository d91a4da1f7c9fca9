package dev.belay.feature.backup;

import dev.belay.admin.ServerQueries;
import dev.belay.cluster.BackupJobHistory;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.backup.BackupJobs.JobAttempt;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.CompleteDiskCopies;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.JobResults.Kind;
import dev.belay.decision.backup.JobResults.Step;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.vm.lifecycle.DiskJobAdmission;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.OffsiteCopy;
import dev.belay.model.ServerName;
import dev.belay.model.VerificationRequest;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.server.ServerQueryHandler;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Runs the backups, the off-site copies or the verifications of one target's jobs, one at a time,
 * while this node is the Raft leader. Each kind has its own runner, so that slow work delays no
 * backup.
 */
final class JobRunner {
    private final NodeContext node;
    private final BackupService backupService;
    private final RunningBackups backups;
    private final String targetName;
    private final Kind kind;
    private final BackupJobHistory history;

    /** Kept until this node has read it back from the cluster log, or the work would run again. */
    private Optional<JobAttempt> unconfirmed = Optional.empty();

    /** The IDs of the VM that {@link #unconfirmed} is about. Its name may go to another VM. */
    private List<String> unconfirmedVmIds = List.of();

    private record DueWork(
            JobResults results, NamedTarget target, VmState.Present vm, Instant dueAt) {}

    JobRunner(
            NodeContext node,
            BackupService backupService,
            RunningBackups backups,
            Kind kind,
            String targetName) {
        this.node = node;
        this.backupService = backupService;
        this.backups = backups;
        this.targetName = targetName;
        this.kind = kind;
        this.history = node.model().backupHistory().jobs();
    }

    void poll() throws InterruptedException {
        unconfirmed =
                unconfirmed.filter(result ->
                        node.journal().isLeader()
                                && isSameVm(result.vm())
                                && history.find(result.job())
                                        .filter(results -> !results.contains(result))
                                        .isPresent());
        if (unconfirmed.isEmpty()
                && !node.reader().state(Singletons.BACKUP_JOBS).isPaused()
                && node.journal().isLeader()
                && node.reader().isCaughtUp()) {
            var work =
                    history.all().stream()
                            .filter(results -> results.job().target().equals(targetName))
                            .flatMap(this::dueWork)
                            .min(Comparator.comparing(DueWork::dueAt));
            if (work.isPresent()) {
                unconfirmedVmIds = vmIdsOf(work.get().vm().name());
                unconfirmed = runInTurn(work.get()).filter(result -> isSameVm(result.vm()));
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

    private List<String> vmIdsOf(VmName vm) {
        return node.model().backupHistory().owners().idsOf(vm);
    }

    private boolean isSameVm(VmName vm) {
        return vmIdsOf(vm).equals(unconfirmedVmIds);
    }

    private Optional<JobAttempt> runInTurn(DueWork work) throws InterruptedException {
        return kind == Kind.BACKUP
                ? backups.runInTurn(work.vm().name(), () -> run(work))
                : run(work);
    }

    private Stream<DueWork> dueWork(JobResults results) {
        var now = Instant.now();
        return findTarget(results).filter(this::isPossibleFor).stream()
                .flatMap(target ->
                        node.reader().vms().stream()
                                .filter(results.job()::covers)
                                .flatMap(vm ->
                                        results
                                                .nextAttemptAt(new Step(vm.name(), kind), now)
                                                .filter(dueAt ->
                                                        !dueAt.isAfter(now)
                                                                && (kind == Kind.BACKUP
                                                                        ? isReadyForBackup(vm)
                                                                        : !isLastBackupRemoved(
                                                                                results,
                                                                                vm.name())))
                                                .map(dueAt ->
                                                        new DueWork(results, target, vm, dueAt))
                                                .stream()));
    }

    private boolean isPossibleFor(NamedTarget target) {
        return switch (kind) {
            case BACKUP -> true;
            case OFFSITE_COPY -> target.offsite().isPresent();
            case VERIFICATION -> node.reader().supports(ClusterFeature.BACKUP_INTEGRITY);
        };
    }

    private Optional<NamedTarget> findTarget(JobResults results) {
        return node.reader().state(Singletons.BACKUP_JOBS).findTarget(results.job().target());
    }

    /** There is nothing to verify until the next backup. */
    private boolean isLastBackupRemoved(JobResults results, VmName vm) {
        return kind == Kind.VERIFICATION
                && node.model()
                        .backupHistory()
                        .owners()
                        .isRemoved(vm, results.attempts(new Step(vm, Kind.BACKUP)).lastSuccess());
    }

    /** A VM that is busy with a migration or another backup just waits, without an alert. */
    private boolean isReadyForBackup(VmState.Present vm) {
        return CompleteDiskCopies.isWorthTrying(vm, node.reader().view())
                && backups.isFree(vm)
                && DiskJobAdmission.rejectionReason(vm, node.reader().view()).isEmpty();
    }

    private Optional<JobAttempt> run(DueWork work) throws InterruptedException {
        var job = work.results().job();
        var startedAt = Instant.now();
        var result =
                switch (kind) {
                    case BACKUP ->
                            await(
                                    work,
                                    startedAt,
                                    backupService.start(
                                            work.vm(),
                                            BackupParametersFactory.create(
                                                    node.reader(),
                                                    work.vm().spec(),
                                                    work.target().directory(),
                                                    job.keepLast(),
                                                    startedAt),
                                            job.options()));
                    case OFFSITE_COPY ->
                            await(
                                    work,
                                    startedAt,
                                    CompletableFuture.completedFuture(startCopy(work)));
                    case VERIFICATION -> verify(work, startedAt);
                };
        return result.map(attempt ->
                new JobAttempt(
                        job.name(),
                        work.results().round(),
                        new Step(work.vm().name(), kind),
                        attempt));
    }

    private Optional<BackupAttempt> await(
            DueWork work, Instant startedAt, CompletionStage<Reply<Source<ProgressLine, ?>>> reply)
            throws InterruptedException {
        BooleanSupplier shouldContinue =
                () ->
                        node.journal().isLeader()
                                && history.find(work.results().job().name())
                                        .filter(results ->
                                                kind != Kind.VERIFICATION
                                                        || results.job().verifyEveryDays() > 0)
                                        .flatMap(this::findTarget)
                                        .equals(Optional.of(work.target()));
        return new BackupMonitor(
                        node.system(),
                        Clock.systemUTC(),
                        startedAt,
                        kind == Kind.OFFSITE_COPY,
                        shouldContinue)
                .awaitResult(reply);
    }

    /** Uses every server that is up, because the target may not be shared. */
    private Optional<BackupAttempt> verify(DueWork work, Instant startedAt)
            throws InterruptedException {
        var job = work.results().job();
        var vm = work.vm().name();
        var request =
                new VerificationRequest(
                        node.model().backupHistory().clusterId().orElseThrow(),
                        vm,
                        job.options().series(),
                        work.target().directory(),
                        job.verifyEveryDays(),
                        vmIdsOf(vm).reversed().stream().limit(BackupCatalog.MAX_VM_IDS).toList());
        var attempts = new ArrayList<BackupAttempt>();
        for (var server : node.servers().reachableServers()) {
            var reply =
                    start(
                            server,
                            "Verification of the backups of %s on %s".formatted(vm, server),
                            vm,
                            replyTo -> new ServerQueryHandler.VerifyDueBackups(request, replyTo));
            var attempt = await(work, startedAt, CompletableFuture.completedFuture(reply));
            if (attempt.isEmpty()) {
                return attempt;
            }
            attempts.add(
                    reply instanceof Reply.Done<?>
                            ? attempt.get()
                            : failure(
                                    startedAt,
                                    "On %s: %s".formatted(server, attempt.get().detail())));
        }
        var noBackups = "No server that is up can read its backups in " + request.target();
        return Optional.of(combine(attempts).orElseGet(() -> failure(startedAt, noBackups)));
    }

    /**
     * Returns the result of a verification on several servers, or empty if none has a backup. Any
     * failure counts, because that server may have backups that no other has.
     */
    static Optional<BackupAttempt> combine(List<BackupAttempt> attempts) {
        return attempts.stream()
                .filter(attempt -> !attempt.directory().equals(Optional.of("")))
                .reduce((earlier, later) -> earlier.directory().isEmpty() ? earlier : later);
    }

    private static BackupAttempt failure(Instant startedAt, String reason) {
        return new BackupAttempt(startedAt, Instant.now(), Optional.empty(), reason);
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
                        job.retention(),
                        node.reader().supports(ClusterFeature.BACKUP_LINEAGE)
                                ? vmIdsOf(vm).getFirst()
                                : "");
        for (var server : node.servers().reachableServers()) {
            var reply =
                    start(
                            server,
                            "Off-site copy of " + vm,
                            vm,
                            replyTo -> new ServerQueryHandler.CopyOffsite(copy, replyTo));
            if (reply instanceof Reply.Done<?>) {
                return reply;
            }
        }
        return Reply.conflict("No server that is up can read " + copy.directory());
    }

    private Reply<Source<ProgressLine, ?>> start(
            ServerName server,
            String title,
            VmName vm,
            ServerQueries.Query<ServerQueryHandler.ChannelOpened> query) {
        return Await.result(
                        node.servers()
                                .openStream(server, query)
                                .exceptionally(_ -> Reply.conflict("no response")))
                .map(streams ->
                        node.tasks()
                                .track(
                                        "backUpVm",
                                        title,
                                        Optional.of(vm),
                                        ProgressChannel.decode(streams)
                                                .map(line -> withServer(line, server))));
    }

    private static ProgressLine withServer(ProgressLine line, ServerName server) {
        if (line.done()) {
            return line.withResult("server", server.value());
        }
        return line.error()
                .map(error -> ProgressLine.failed("On %s: %s".formatted(server, error)))
                .orElse(line);
    }
}
