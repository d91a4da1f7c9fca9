package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlan.DailySchedule;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.HealthSummary;
import dev.belay.entity.Reply;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.http.FakeCluster;
import dev.belay.job.ProgressChannel;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.server.RemoteStreams;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Checks that the Raft leader runs the scheduled backups, and reports problems to operators as
 * {@link Concern}s.
 */
@Timeout(120)
class DailyBackupsTest {
    private static final ActorTestKit TEST_KIT = ActorTestKit.create();
    private static final VmName WEB = new VmName("web");
    private static final AuditRecord AUDIT_RECORD =
            new AuditRecord(FakeCluster.START_TIME, "root", "", "", "");

    private static final String SUCCESS_PROGRESS_LINE =
            "{\"done\":true,\"server\":\"alpha\",\"folder\":\"/backup/web-1\"}\n";

    private final FakeCluster cluster = new FakeCluster();
    private final Instant now = Instant.now();
    private final CompletableFuture<Void> streamClosed = new CompletableFuture<>();

    @BeforeEach
    void scheduleBackups() {
        assertThat(cluster.request(WEB, new VmInput.Create(VmSpec.of(WEB, 64), true), AUDIT_RECORD))
                .isCompleted();
        var schedule = new DailySchedule("/backup/", 7, 3, 0, "UTC");
        assertThat(
                        cluster.request(
                                Singletons.BACKUP_PLANS,
                                new PlanBackups(WEB, Optional.of(schedule)),
                                Optional.empty()))
                .isCompleted();
        cluster.streamOutput = Optional.of(SUCCESS_PROGRESS_LINE);
    }

    @AfterAll
    static void close() {
        TEST_KIT.shutdownTestKit();
    }

    private BackupScheduler newScheduler(boolean isLeader, Instant time) {
        return new BackupScheduler(
                cluster,
                cluster,
                cluster::backUp,
                new RunningBackups(),
                () -> isLeader,
                directory -> directory,
                TEST_KIT.system(),
                Clock.fixed(time, ZoneOffset.UTC));
    }

    private static void runDue(BackupScheduler scheduler) throws InterruptedException {
        scheduler.poll();
        await().pollInterval(Duration.ofMillis(5)).until(scheduler::isIdle);
    }

    @Test
    void hungTargetDelaysOnlyTheSchedulesOnItsMount() throws InterruptedException {
        var directories = Map.of("a", "/nas/a", "b", "/nas/b");
        directories.forEach((name, directory) -> {
            var vm = new VmName(name);
            assertThat(
                            cluster.request(
                                    vm, new VmInput.Create(VmSpec.of(vm, 64), true), AUDIT_RECORD))
                    .isCompleted();
            assertThat(
                            cluster.request(
                                    Singletons.BACKUP_PLANS,
                                    new PlanBackups(
                                            vm,
                                            Optional.of(
                                                    new DailySchedule(directory, 7, 3, 0, "UTC"))),
                                    Optional.empty()))
                    .isCompleted();
        });
        var hungBackups = new AtomicInteger();
        BackupService service =
                (vm, parameters, options) -> {
                    if (vm.name().equals(WEB)) {
                        return cluster.backUp(vm, parameters, options);
                    }
                    hungBackups.incrementAndGet();
                    return new CompletableFuture<>();
                };
        var scheduler =
                new BackupScheduler(
                        cluster,
                        cluster,
                        service,
                        new RunningBackups(),
                        () -> true,
                        directory -> directory.substring(0, 4),
                        TEST_KIT.system(),
                        Clock.fixed(now, ZoneOffset.UTC));
        for (int i = 0; i < 3; i++) {
            scheduler.poll();
        }

        await().until(() -> webPlan().lastSuccess().isPresent() && hungBackups.get() > 0);
        scheduler.close();
        await().until(scheduler::isIdle);
        assertThat(hungBackups).hasValue(1);
    }

    private BackupPlan webPlan() {
        return cluster.state(Singletons.BACKUP_PLANS).find(WEB).orElseThrow();
    }

    private List<Concern> backupConcerns() {
        return HealthSummary.of(ClusterObserver.observe(cluster)).concerns().stream()
                .filter(concern -> concern.kind() == Concern.Kind.BACKUP)
                .toList();
    }

    @Test
    void onlyLeaderRunsBackupAndNeverRepeatsIt() throws InterruptedException {
        runDue(newScheduler(false, now));
        assertThat(cluster.lastBackupParameters).isEmpty();

        cluster.backupPlansOverride = Optional.of(cluster.state(Singletons.BACKUP_PLANS));
        var leader = newScheduler(true, now);
        runDue(leader);
        assertThat(cluster.lastBackupParameters.orElseThrow().directory())
                .matches("/backup/web-\\d{8}-\\d{6}");
        assertThat(cluster.lastBackupParameters.orElseThrow().keepCount()).isEqualTo(7);
        cluster.lastBackupParameters = Optional.empty();
        runDue(leader);
        cluster.backupPlansOverride = Optional.empty();
        runDue(leader);
        runDue(newScheduler(true, now));

        assertThat(cluster.lastBackupParameters).isEmpty();
        assertThat(webPlan().lastSuccess().flatMap(BackupAttempt::directory))
                .contains("/backup/web-1");
    }

    @Test
    void reportsFailureUntilNextBackupSucceeds() throws InterruptedException {
        cluster.streamOutput =
                Optional.of("{\"done\":false,\"error\":\"No space left on device\"}\n");
        runDue(newScheduler(true, now));
        assertThat(backupConcerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.needsAttention()).isTrue();
                    assertThat(concern.title()).contains("web", "failed");
                    assertThat(concern.explanation()).startsWith("No space left on device.");
                });

        cluster.streamOutput = Optional.of(SUCCESS_PROGRESS_LINE);
        runDue(newScheduler(true, now.plus(Duration.ofMinutes(5))));

        assertThat(backupConcerns()).isEmpty();
    }

    @Test
    void stoppedVmIsSkippedAndReportedOverdue() throws InterruptedException {
        runDue(newScheduler(true, now.minus(Duration.ofDays(2))));
        assertThat(cluster.request(WEB, new VmInput.Stop(true), AUDIT_RECORD)).isCompleted();
        cluster.lastBackupParameters = Optional.empty();

        runDue(newScheduler(true, now));

        assertThat(cluster.lastBackupParameters).isEmpty();
        assertThat(backupConcerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.title()).contains("web", "overdue");
                    assertThat(concern.explanation()).contains("not running");
                });
    }

    /**
     * Monitors a backup that reports no progress, and waits until the monitor closes the stream.
     */
    private Optional<BackupAttempt> monitorStalledBackup(
            Instant startedAt, BooleanSupplier shouldContinue) throws InterruptedException {
        var idleStreams =
                new RemoteStreams(
                        Source.never(),
                        Sink.<ByteString>onComplete(_ -> streamClosed.complete(null)));
        var attempt =
                new BackupMonitor(
                                TEST_KIT.system(),
                                Clock.systemUTC(),
                                startedAt,
                                false,
                                shouldContinue)
                        .awaitResult(
                                CompletableFuture.completedFuture(
                                        new Reply.Done<>(ProgressChannel.decode(idleStreams))));
        assertThat(streamClosed).succeedsWithin(Duration.ofMinutes(1));
        return attempt;
    }

    @Test
    void stalledBackupIsAbortedAndRecordedAsFailed() throws InterruptedException {
        var attempt =
                monitorStalledBackup(now.minus(BackupMonitor.STALL_TIMEOUT), () -> true)
                        .orElseThrow();

        assertThat(attempt.directory()).isEmpty();
        assertThat(attempt.detail()).contains("No progress");
    }

    @Test
    void canceledBackupIsNotRecordedAsFailed() throws InterruptedException {
        assertThat(monitorStalledBackup(now, () -> false)).isEmpty();
    }
}
