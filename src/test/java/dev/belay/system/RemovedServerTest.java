package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The last release removes a server although a VM still waits for its instance there to end. */
@Tag("update")
class RemovedServerTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("removed", options -> TwoBuilds.configure(options).withJoining(true));

    private final Lab lab = LAB.lab();
    private final TwoBuilds builds = new TwoBuilds(lab);
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    void vmFailsOverAgainAfterTheUpdate() {
        cluster.postServerAction("bravo", "/maintenance");
        var vm =
                new MirroredVmDriver(cluster, "web", cluster.createVm("web", TestVm.Disk.MIRRORED));
        var removed = lab.addServer();
        cluster.awaitField("web", "protection", "^PROTECTED$");
        assertThat(cluster.vm("web").path("secondary").asString()).isEqualTo(removed);
        builds.update("witness");

        // The server is not fenced meanwhile, so nothing tells the VM that its mirror has ended.
        var disarming = "{\"forSeconds\": 3600, \"reason\": \"test\"}";
        assertThat(RawApi.call(lab, "POST", "/api/v1/disarm", disarming).status()).isEqualTo(200);
        lab.cutPower(removed);
        cluster.postServerAction(removed, "/maintenance");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(callAbout(removed, "DELETE").errorText())
                                .contains("still stopping or restarting web"));
        lab.removeServer(removed);

        lab.servers().forEach(builds::update);
        assertThat(callAbout(removed, "GET").status()).as("the VM still waits").isEqualTo(200);
        lab.post("/api/v1/arm");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> callAbout(removed, "GET").status() == 404);
        cluster.postServerAction("bravo", "/activate");
        vm.awaitMirrored();
        vm.assertFailsOver(() -> lab.cutPower("alpha"));
    }

    /** Asks the witness, which is the first node to have this build. */
    private RawApi.Response callAbout(String server, String method) {
        return RawApi.call(lab.apiUri("witness"), method, "/api/v1/servers/" + server, "");
    }
}
