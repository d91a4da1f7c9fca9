package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Samples;
import dev.belay.decision.StartReport;
import dev.belay.decision.server.ServerInput;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests how a server reports the health of its hardware components to the cluster. */
class ServerHealthTest {
    private static final ActorTestKit KIT = ActorTestKit.create();
    private static final Map<VmName, StartReport> MISSING_PREREQUISITES =
            Map.of(Samples.WEB, StartReport.blockedBy("there is no such bridge"));

    private final List<ServerInput> reports = new CopyOnWriteArrayList<>();
    private final ActorRef<ServerHealth.Message> healthActor =
            KIT.spawn(
                    ServerHealth.create(
                            new ServerHealth.Dependencies(
                                    List.of(),
                                    Duration.ofHours(1),
                                    List::of,
                                    _ -> CompletableFuture.completedFuture(StartReport.PASSED),
                                    reports::add)));

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    /**
     * Reports are repeated because they can be lost. A healthy report is not urgent, so it is
     * repeated less often.
     */
    @Test
    void repeatsHealthyReportsLessOftenThanUnhealthyReports() {
        int ticks = 200;
        healthActor.tell(new ServerHealth.IncarnationChanged(Optional.of(Samples.INCARNATION_2)));
        for (int i = 0; i < ticks; i++) {
            healthActor.tell(new ServerHealth.Tick());
        }
        awaitAllReports();
        assertThat(reports)
                .contains(new ServerInput.ComponentsReported(Samples.INCARNATION_2, List.of()))
                .hasSizeBetween(ticks / 10, ticks / 2);

        reports.clear();
        healthActor.tell(new ServerHealth.SensorReported("uplinks", List.of(Samples.NO_CARRIER)));
        for (int i = 0; i < ticks; i++) {
            healthActor.tell(new ServerHealth.Tick());
        }
        awaitAllReports();
        assertThat(reports).hasSizeGreaterThan(ticks);
    }

    /** A server has an incarnation only while it is admitted to the cluster. */
    @Test
    void reportsNothingWhileServerIsNotAdmitted() {
        healthActor.tell(new ServerHealth.SensorReported("uplinks", List.of(Samples.NO_CARRIER)));
        healthActor.tell(new ServerHealth.PrerequisitesChecked(MISSING_PREREQUISITES));
        healthActor.tell(new ServerHealth.IncarnationChanged(Optional.of(Samples.INCARNATION_2)));
        healthActor.tell(new ServerHealth.IncarnationChanged(Optional.empty()));
        healthActor.tell(new ServerHealth.Tick());
        healthActor.tell(new ServerHealth.IncarnationChanged(Optional.of(Samples.INCARNATION_3)));
        awaitAllReports();
        assertThat(reports).isEmpty();
    }

    /**
     * Triggers a marker report and waits for it, which shows that all earlier messages have been
     * processed.
     */
    private void awaitAllReports() {
        var marker =
                new ServerInput.MissingPrerequisitesReported(
                        Samples.INCARNATION_3, MISSING_PREREQUISITES);
        healthActor.tell(new ServerHealth.IncarnationChanged(Optional.of(Samples.INCARNATION_3)));
        healthActor.tell(new ServerHealth.PrerequisitesChecked(MISSING_PREREQUISITES));
        await().atMost(Duration.ofSeconds(60)).until(() -> reports.contains(marker));
        reports.remove(marker);
        healthActor.tell(new ServerHealth.IncarnationChanged(Optional.of(Samples.INCARNATION_2)));
    }
}
