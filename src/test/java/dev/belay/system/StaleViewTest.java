package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.bench.LabAging;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks safety rule 51 for decisions. The witness replays months in which both servers were in
 * maintenance, and would drop a VM's mirror if it decided from that.
 */
@Tag("update")
class StaleViewTest {
    private static final int HOURS = 2500;

    /** Entities then return to the witness before even a fast machine has finished the replay. */
    private static final String SETTINGS = "pekko.cluster.sharding.rebalance-interval = 200ms";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "stale", options -> TwoBuilds.configure(options).withSettings(SETTINGS));

    @Test
    void replayingWitnessKeepsMirror() throws IOException {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        cluster.finishUpdate();
        lab.servers().forEach(server -> cluster.postServerAction(server, "/maintenance"));
        // The replayed view must know the incarnation in which the VM runs.
        LabAging.changeWithoutReboot(lab, LabAging.backups(HOURS));
        lab.awaitReady(ClusterDriver.TIMEOUT);
        lab.servers().forEach(server -> cluster.postServerAction(server, "/activate"));
        var vm = MirroredVmDriver.create(cluster, "web");
        var before = lab.get("/api/v1/events?latest=true&max=1").orElseThrow().path("next");

        vm.assertUninterrupted(() -> new TwoBuilds(lab).update("witness"));

        vm.awaitMirrored();
        var page = lab.get("/api/v1/events?name=web&max=1000&from=" + before).orElseThrow();
        assertThat(page.path("events"))
                .map(event -> event.at("/event/type").asString())
                .isSubsetOf("CopyChecked", "VmSettled");
    }
}
