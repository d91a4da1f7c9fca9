package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlan.BackupTry;
import dev.belay.decision.backup.BackupPlan.Daily;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Status;
import dev.belay.entity.Reply;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.http.FakeAdmin;
import dev.belay.job.ProgressLines;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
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

/** The journal's leader makes what is due, and the journal keeps what came of it. */
@Timeout(120)
class DailyBackupsTest {
    private static final ActorTestKit KIT = ActorTestKit.create();
    private static final VmName WEB = new VmName("web");
    private static final Asked BY = new Asked(FakeAdmin.START, "root", "", "", "");
    private static final String WHOLE =
            "{\"done\":true,\"server\":\"alpha\",\"folder\":\"/backup/web-1\"}\n";

    private final FakeAdmin admin = new FakeAdmin();
    private final Instant now = Instant.now();
    private final CompletableFuture<Void> brokenOff = new CompletableFuture<>();

    @BeforeEach
    void plan() {
        assertThat(admin.request(WEB, new VmInput.Create(VmSpec.of(WEB, 64), true), BY))
                .isCompleted();
        var daily = new Daily("/backup/", 7, 3, 0, "UTC");
        assertThat(
                        admin.request(
                                Singletons.BACKUPS,
                                new PlanBackups(WEB, Optional.of(daily)),
                                Optional.empty()))
                .isCompleted();
        admin.says = Optional.of(WHOLE);
    }

    @AfterAll
    static void close() {
        KIT.shutdownTestKit();
    }

    private DailyBackups node(boolean leads, Instant at) {
        return new DailyBackups(
                admin,
                admin,
                admin::backUp,
                () -> leads,
                KIT.system(),
                Clock.fixed(at, ZoneOffset.UTC));
    }

    private BackupPlan web() {
        return admin.state(Singletons.BACKUPS).of(WEB).orElseThrow();
    }

    private List<Concern> concerns() {
        return Status.of(ClusterObserver.by(admin)).concerns().stream()
                .filter(concern -> concern.kind() == Concern.Kind.BACKUP)
                .toList();
    }

    @Test
    void onlyTheLeaderMakesOneAndNoSecondWhileItHasNotReadOfTheFirst() throws InterruptedException {
        node(false, now).look();
        assertThat(admin.backup).isEmpty();

        admin.backupPlansRead = Optional.of(admin.state(Singletons.BACKUPS));
        var leader = node(true, now);
        leader.look();
        assertThat(admin.backup.orElseThrow().folder()).matches("/backup/web-\\d{8}-\\d{6}");
        assertThat(admin.backup.orElseThrow().keep()).isEqualTo(7);
        admin.backup = Optional.empty();
        leader.look();
        admin.backupPlansRead = Optional.empty();
        leader.look();
        node(true, now).look();

        assertThat(admin.backup).isEmpty();
        assertThat(web().saved().flatMap(BackupTry::folder)).contains("/backup/web-1");
    }

    @Test
    void aFailureNeedsSomebodyUntilTheNextOneIsWhole() throws InterruptedException {
        admin.says = Optional.of("{\"done\":false,\"error\":\"No space left on device\"}\n");
        node(true, now).look();
        assertThat(concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.needsSomebody()).isTrue();
                    assertThat(concern.title()).contains("web", "failed");
                    assertThat(concern.why()).startsWith("No space left on device.");
                });

        admin.says = Optional.of(WHOLE);
        node(true, now.plus(Duration.ofMinutes(5))).look();

        assertThat(concerns()).isEmpty();
    }

    @Test
    void aVmThatStaysOffIsNotTriedButMissed() throws InterruptedException {
        node(true, now.minus(Duration.ofDays(2))).look();
        assertThat(admin.request(WEB, new VmInput.Stop(true), BY)).isCompleted();
        admin.backup = Optional.empty();

        node(true, now).look();

        assertThat(admin.backup).isEmpty();
        assertThat(concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.title()).contains("web", "overdue");
                    assertThat(concern.why()).contains("not running");
                });
    }

    /** Follows a backup that says nothing, and waits until its server hears that nobody listens. */
    private Optional<BackupTry> followSilent(Instant began, BooleanSupplier isWanted)
            throws InterruptedException {
        var silent =
                new GuestStreams(
                        Source.never(), Sink.<ByteString>onComplete(_ -> brokenOff.complete(null)));
        var tried =
                new BackupMonitor(KIT.system(), Clock.systemUTC(), began, isWanted)
                        .follow(CompletableFuture.completedFuture(new Reply.Done<>(ProgressLines.decode(silent))));
        assertThat(brokenOff).succeedsWithin(Duration.ofMinutes(1));
        return tried;
    }

    @Test
    void oneThatGetsNoFurtherIsBrokenOffAndHasFailed() throws InterruptedException {
        var tried = followSilent(now.minus(BackupMonitor.STANDS_STILL), () -> true).orElseThrow();

        assertThat(tried.folder()).isEmpty();
        assertThat(tried.remark()).contains("No progress");
    }

    @Test
    void oneThatIsNotWantedAnyMoreIsBrokenOffAndHasNotFailed() throws InterruptedException {
        assertThat(followSilent(now, () -> false)).isEmpty();
    }
}
