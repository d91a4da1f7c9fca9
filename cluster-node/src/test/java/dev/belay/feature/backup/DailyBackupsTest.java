package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.RequestAudited;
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
import dev.belay.server.GuestStreams;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks that the Raft leader runs the scheduled backups and records their results. */
@Timeout(120)
class DailyBackupsTest {
    private static final ActorTestKit TEST_KIT = ActorTestKit.create();
    private static final VmName WEB = new VmName("web");
    private static final RequestAudited AUDIT_ENTRY =
            new RequestAudited(FakeCluster.START, "root", "", "", "");
    private static final String SUCCESS_OUTPUT =
            "{\"done\":true,\"server\":\"alpha\",\"folder\":\"/backup/web-1\"}\n";

    private final FakeCluster cluster = new FakeCluster();
    private final Instant now = Instant.now();
    private final CompletableFuture<Void> streamClosed = new CompletableFuture<>();

    @BeforeEach
    void scheduleBackups() {
        assertThat(cluster.request(WEB, new VmInput.Create(VmSpec.of(WEB, 64), true), AUDIT_ENTRY))
                .isCompleted();
        var schedule = new DailySchedule("/backup/", 7, 3, 0, "UTC");
        assertThat(
                        cluster.request(
                                Singletons.BACKUPS,
                                new PlanBackups(WEB, Optional.of(schedule)),
                                Optional.empty()))
                .isCompleted();
        cluster.guestOutput = Optional.of(SUCCESS_OUTPUT);
    }

    @AfterAll
    static void close() {
        TEST_KIT.shutdownTestKit();
    }

    private BackupScheduler scheduler(boolean isLeader, Instant time) {
        return new BackupScheduler(
                cluster,
                cluster,
                cluster::backUp,
                () -> isLeader,
                TEST_KIT.system(),
                Clock.fixed(time, ZoneOffset.UTC));
    }

    private BackupPlan webPlan() {
        return cluster.state(Singletons.BACKUPS).find(WEB).orElseThrow();
    }

    private List<Concern> concerns() {
        return HealthSummary.of(ClusterObserver.observe(cluster)).concerns().stream()
                .filter(concern -> concern.kind() == Concern.Kind.BACKUP)
                .toList();
    }

    @Test
    void backupRunsOnlyOnLeaderAndOnlyOnceDespiteStaleState() throws InterruptedException {
        scheduler(false, now).poll();
        assertThat(cluster.lastBackup).isEmpty();

        cluster.backupPlansOverride = Optional.of(cluster.state(Singletons.BACKUPS));
        var leader = scheduler(true, now);
        leader.poll();
        assertThat(cluster.lastBackup.orElseThrow().directory())
                .matches("/backup/web-\\d{8}-\\d{6}");
        assertThat(cluster.lastBackup.orElseThrow().keep()).isEqualTo(7);
        cluster.lastBackup = Optional.empty();
        leader.poll();
        cluster.backupPlansOverride = Optional.empty();
        leader.poll();
        scheduler(true, now).poll();

        assertThat(cluster.lastBackup).isEmpty();
        assertThat(webPlan().lastSuccess().flatMap(BackupAttempt::directory))
                .contains("/backup/web-1");
    }

    @Test
    void reportsFailureUntilNextBackupSucceeds() throws InterruptedException {
        cluster.guestOutput =
                Optional.of("{\"done\":false,\"error\":\"No space left on device\"}\n");
        scheduler(true, now).poll();
        assertThat(concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.needsAttention()).isTrue();
                    assertThat(concern.title()).contains("web", "failed");
                    assertThat(concern.explanation()).startsWith("No space left on device.");
                });

        cluster.guestOutput = Optional.of(SUCCESS_OUTPUT);
        scheduler(true, now.plus(Duration.ofMinutes(5))).poll();

        assertThat(concerns()).isEmpty();
    }

    @Test
    void stoppedVmIsSkippedAndReportedOverdue() throws InterruptedException {
        scheduler(true, now.minus(Duration.ofDays(2))).poll();
        assertThat(cluster.request(WEB, new VmInput.Stop(true), AUDIT_ENTRY)).isCompleted();
        cluster.lastBackup = Optional.empty();

        scheduler(true, now).poll();

        assertThat(cluster.lastBackup).isEmpty();
        assertThat(concerns())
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
                new GuestStreams(
                        Source.never(),
                        Sink.<ByteString>onComplete(_ -> streamClosed.complete(null)));
        var attempt =
                new BackupMonitor(TEST_KIT.system(), Clock.systemUTC(), startedAt, shouldContinue)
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
