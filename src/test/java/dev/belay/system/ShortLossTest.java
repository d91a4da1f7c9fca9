package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * What is over soon costs nothing: VMs live through all of it without a boot. A server that is lost
 * again and again is in {@link CalmTest}.
 */
@Tag("failover")
class ShortLossTest {
    /** A node's process has time to start on a busy machine, before its server counts as lost. */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "shortloss",
                    options -> options.withSettings("belay.membership.confirm-refused = 60s"));

    private static Cluster cluster;

    /** With a copy of its disk on the other server. */
    private static Guest copied;

    private static Guest alone;
    private static List<String> boots;

    @BeforeAll
    static void createVms() {
        cluster = new Cluster(LAB.lab());
        copied = cluster.create("copied", TestVm.Disk.MIRRORED);
        alone = cluster.create("alone", TestVm.Disk.EPHEMERAL);
        boots = boots();
    }

    private static List<String> boots() {
        return List.of(copied.bootId().orElseThrow(), alone.bootId().orElseThrow());
    }

    @AfterEach
    void noGuestHasBootedAgain() {
        cluster.lab().awaitReady(Cluster.PATIENCE);
        cluster.awaitAnswer(copied);
        cluster.awaitAnswer(alone);
        assertThat(boots()).isEqualTo(boots);
        cluster.awaitOneCopy("copied");
        cluster.awaitOneCopy("alone");
    }

    @Test
    void aLinkThatIsAwayForTwoSecondsIsNoLoss() {
        var server = cluster.server("copied");
        var incarnation = cluster.node(server).path("incarnation").asLong();
        var before = place("copied");

        flap(server, Duration.ofSeconds(2));

        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.node(server).path("state").asText().equals("up"));
        assertThat(cluster.node(server).path("incarnation").asLong()).isEqualTo(incarnation);
        assertStayed("copied", before);
    }

    @Test
    @Tag("smoke")
    void vmsPauseWhileTheOnlySwitchRestarts() {
        theSwitchRestarts();
    }

    /** The other nodes start anew meanwhile, and may found another cluster than theirs. */
    @Test
    void soDoThoseThatAreAllOnOneServer() {
        var emptied = cluster.server("copied");
        cluster.tell(emptied, "/maintenance");
        cluster.awaitEmpty(emptied);
        cluster.tell(emptied, "/activate");

        theSwitchRestarts();
    }

    private static void theSwitchRestarts() {
        var before = List.of(place("copied"), place("alone"));
        var restart =
                CompletableFuture.allOf(
                        cluster.lab().nodes().stream()
                                .map(node ->
                                        CompletableFuture.runAsync(
                                                () -> flap(node, Duration.ofSeconds(20)),
                                                Thread::startVirtualThread))
                                .toArray(CompletableFuture[]::new));
        awaitPaused("copied");
        awaitPaused("alone");
        restart.join();

        awaitRuns("copied");
        awaitRuns("alone");
        assertStayed("copied", before.getFirst());
        assertStayed("alone", before.getLast());
    }

    @Test
    void aVmPausesWhileItsNodesProcessIsAwayForLongerThanItsLease() {
        var server = cluster.server("alone");
        var before = place("alone");

        cluster.lab().crashForGood(server);
        awaitPaused("alone");
        cluster.lab().start(server);

        awaitRuns("alone");
        assertStayed("alone", before);
    }

    @Test
    @Tag("smoke")
    void aServerThatIsRebootedInOrderIsLeftByItsVms() {
        var server = cluster.server("copied");
        var epoch = cluster.epoch("copied");

        cluster.lab().shutDown(server);

        assertThat(cluster.epoch("copied")).isGreaterThan(epoch);
        assertThat(cluster.server("copied")).isEqualTo(cluster.other(server));
        assertThat(cluster.server("alone")).isEqualTo(cluster.other(server));
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.node(server).path("explanation").asText())
                                .contains("terminated all its VMs")
                                .doesNotContain("maintenance"));
        cluster.lab().start(server);
        await("it takes VMs again")
                .atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.node(server).path("state").asText().equals("up"));
    }

    /** Where it runs, and how often it had to begin elsewhere, or again. */
    private static List<String> place(String vm) {
        var view = cluster.vm(vm);
        return List.of(view.path("primary").asText(), view.path("failovers").asText());
    }

    private static void assertStayed(String vm, List<String> before) {
        cluster.lab().awaitReady(Cluster.PATIENCE);
        cluster.awaitRunning(vm);
        assertThat(place(vm)).isEqualTo(before);
    }

    private static void flap(String node, Duration once) {
        cluster.lab().flap(node, once, once);
    }

    private static void awaitPaused(String vm) {
        await(vm + " pauses")
                .atMost(Cluster.PATIENCE)
                .until(() ->
                        cluster.lab().runningQemus(vm).isEmpty()
                                && !cluster.lab().qemus(vm).isEmpty());
    }

    private static void awaitRuns(String vm) {
        await(vm + " goes on")
                .atMost(Cluster.PATIENCE)
                .until(() -> !cluster.lab().runningQemus(vm).isEmpty());
    }
}
