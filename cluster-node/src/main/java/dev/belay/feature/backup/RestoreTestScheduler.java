package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.RestoreTests;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.RestoreTestConcerns;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.feature.NodeContext;
import dev.belay.http.ExceptionMapper;
import dev.belay.job.ProgressLine;
import dev.belay.model.RestoreTest;
import dev.belay.model.VmName;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.pekko.stream.javadsl.Source;

/** Runs the restore tests of all jobs, one at a time, while this node is the Raft leader. */
final class RestoreTestScheduler {
    private static final String LANE = "restore tests";

    /** This node may take a moment to read a result back from the cluster log. */
    private static final Duration MIN_INTERVAL = Duration.ofMinutes(5);

    private final NodeContext node;
    private final BackupHistory history;
    private final Lanes lanes = new Lanes();
    private final Map<VmName, TimeMark> endedAt = new ConcurrentHashMap<>();

    /** A VM that a job has backed up, and is to test. */
    private record Subject(
            JobResults results, VmState.Present vm, String newestBackup, RestoreTests tests) {
        static Optional<Subject> of(JobResults results, VmState.Present vm, BackupHistory history) {
            var saved =
                    results.attempts(new JobResults.Step(vm.name(), JobResults.Kind.BACKUP))
                            .lastSuccess();
            return saved.flatMap(BackupPlan.BackupAttempt::directory)
                    .filter(_ ->
                            results.job().testEveryDays() > 0
                                    && results.job().covers(vm)
                                    && !history.owners().isRemoved(vm.name(), saved))
                    .map(directory ->
                            new Subject(
                                    results,
                                    vm,
                                    directory,
                                    history.owners()
                                            .restoreTestsOf(vm.name())
                                            .ofSeries(results.job().options().series())));
        }

        Duration interval() {
            return Duration.ofDays(results.job().testEveryDays());
        }
    }

    RestoreTestScheduler(NodeContext node) {
        this.node = node;
        history = node.model().backupHistory();
    }

    PeriodicTask task() {
        return new PeriodicTask(
                        "restore-tests",
                        "run restore tests",
                        () -> lanes.startIfFree(LANE, this::testNext))
                .onClose(lanes::close);
    }

    private boolean mayTest() {
        return node.journal().isLeader()
                && node.reader().supports(ClusterFeature.ISOLATED_BOOTS)
                && !node.reader().state(Singletons.BACKUP_JOBS).isPaused();
    }

    private void testNext() throws InterruptedException {
        endedAt.values().removeIf(time -> time.isOlderThan(MIN_INTERVAL));
        var next =
                (mayTest() && node.reader().isCaughtUp()
                                ? subjects(node.reader(), history)
                                : List.<Subject>of())
                        .stream()
                                .filter(subject ->
                                        !endedAt.containsKey(subject.vm().name())
                                                && subject.tests()
                                                        .isDue(
                                                                subject.interval(),
                                                                subject.newestBackup()
                                                                        .replaceFirst(".*/", ""),
                                                                Instant.now()))
                                .min(
                                        Comparator.comparing(subject ->
                                                subject.tests().all().reversed().stream()
                                                        .map(RestoreTest::at)
                                                        .findFirst()
                                                        .orElse(Instant.MIN)));
        if (next.isPresent()) {
            try {
                test(next.get());
            } finally {
                endedAt.put(next.get().vm().name(), TimeMark.now());
            }
        }
    }

    private void test(Subject subject) throws InterruptedException {
        var owner = history.owners().findByName(subject.vm().name()).orElseThrow();
        var tester = new RestoreTester(node.reader(), node.entities(), node.servers());
        Optional<String> obstacle;
        try {
            var backup =
                    new BackupCatalog(node.reader(), node.servers(), node.entities())
                            .list(owner).stream()
                                    .filter(listed ->
                                            listed.directory().equals(subject.newestBackup()))
                                    .findFirst();
            obstacle =
                    backup.isEmpty()
                            ? Optional.of("No server that is up can read " + subject.newestBackup())
                            : run(
                                    tester.start(owner, subject.vm().spec(), backup.get(), true),
                                    backup.get(),
                                    subject);
        } catch (RuntimeException e) {
            obstacle = Optional.of(ExceptionMapper.toProblem(e, "restore test").detail());
        }
        obstacle.ifPresent(reason ->
                tester.record(
                        owner,
                        new RestoreTest(
                                Instant.now(),
                                subject.newestBackup().replaceFirst(".*/", ""),
                                true,
                                RestoreTest.Outcome.NOT_TESTED,
                                reason,
                                subject.results().job().options().series())));
    }

    /**
     * Returns why the test has ended without recording a result, unless it is no longer wanted
     * here.
     */
    private Optional<String> run(
            Source<ProgressLine, ?> progress, BackupCatalog.BackupView backup, Subject subject)
            throws InterruptedException {
        var hasResult = new AtomicBoolean();
        Source<ProgressLine, ?> task =
                node.tasks()
                        .track(
                                "testRestore",
                                "Restore test of " + backup.name(),
                                Optional.of(subject.vm().name()),
                                progress.map(line -> {
                                    hasResult.set(line.result().has("outcome"));
                                    return line;
                                }));
        return new BackupMonitor(
                        node.system(),
                        Clock.systemUTC(),
                        Instant.now(),
                        false,
                        () -> mayTest() && isStillWanted(subject))
                .awaitResult(CompletableFuture.completedFuture(new Reply.Done<>(task)))
                .filter(_ -> !hasResult.get())
                .map(attempt ->
                        Duration.between(attempt.startedAt(), attempt.endedAt())
                                                .compareTo(BackupMonitor.STALL_TIMEOUT)
                                        < 0
                                ? "It was canceled"
                                : "It was canceled, or made no progress for an hour");
    }

    private boolean isStillWanted(Subject subject) {
        return history.jobs()
                .find(subject.results().job().name())
                .map(JobResults::job)
                .filter(job -> job.testEveryDays() > 0)
                .filter(job ->
                        node.reader().vms().stream()
                                .anyMatch(vm ->
                                        vm.name().equals(subject.vm().name()) && job.covers(vm)))
                .isPresent();
    }

    private static List<Subject> subjects(ClusterReader reader, BackupHistory history) {
        return history.jobs().all().stream()
                .filter(results -> results.job().testEveryDays() > 0)
                .flatMap(results ->
                        reader.vms().stream()
                                .flatMap(vm -> Subject.of(results, vm, history).stream()))
                .toList();
    }

    /** Returns when the job tests the VM next, unless the jobs are paused. */
    static Optional<Instant> nextTestAt(
            JobResults results, VmState.Present vm, BackupHistory history) {
        return Subject.of(results, vm, history)
                .map(subject ->
                        subject.tests()
                                .nextAt(
                                        subject.interval(),
                                        subject.newestBackup().replaceFirst(".*/", ""),
                                        Instant.now()));
    }

    static List<Concern> concerns(ClusterReader reader, BackupHistory history, Instant now) {
        var subjects = subjects(reader, history);
        var concerns = new ArrayList<Concern>();
        for (var vm : reader.vms()) {
            history.currentRestoreTests(vm)
                    .failure()
                    .ifPresent(
                            test -> concerns.add(RestoreTestConcerns.ofFailure(vm.name(), test)));
        }
        var reasonsByJob = new TreeMap<String, SequencedMap<VmName, String>>();
        for (var subject :
                reader.state(Singletons.BACKUP_JOBS).isPaused() ? List.<Subject>of() : subjects) {
            subject.tests()
                    .overdueReason(subject.interval(), subject.results().scheduledAt(), now)
                    .ifPresent(reason ->
                            reasonsByJob
                                    .computeIfAbsent(
                                            subject.results().job().name(),
                                            _ -> new TreeMap<>(Comparator.comparing(VmName::value)))
                                    .put(subject.vm().name(), reason));
        }
        reasonsByJob.forEach((job, reasons) ->
                RestoreTestConcerns.ofUntested(job, reasons).ifPresent(concerns::add));
        return concerns;
    }
}
