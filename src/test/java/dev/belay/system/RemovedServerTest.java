package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Release 0.4.0 removes a server although a VM still waits for its instance there to end. Once a
 * later release is the last, this test needs a recording of that state instead.
 */
@Tag("update")
class RemovedServerTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("removed", options -> TwoBuilds.configure(options).withJoining(true));

    private final Lab lab = LAB.lab();
    private final TwoBuilds builds = new TwoBuilds(lab);
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    void vmFailsOverAgainAfterTheUpdate() throws IOException {
        cluster.postServerAction("bravo", "/maintenance");
        var vm =
                new MirroredVmDriver(cluster, "web", cluster.createVm("web", TestVm.Disk.MIRRORED));
        builds.update("witness");

        // This build refuses the removal, until the operator follows its advice.
        var confirmed = loseMirrorWithoutFencing();
        cluster.belay(awaitRefusal(confirmed).replaceFirst(".*: belay ", ""));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.node(confirmed).path("state").asString().equals("fenced"));
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> callAbout(confirmed, "DELETE").status() / 100 == 2);
        lab.post("/api/v1/arm");

        // The confirmation also works after the last release has removed the server.
        var former = loseMirrorWithoutFencing();
        awaitRefusal(former);
        lab.removeServer(former);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(callAbout(former, "GET").body().path("explanation").asString(""))
                                .startsWith("It has left the cluster")
                                .doesNotContain("activate"));
        var path = "/api/v1/servers/%s/confirm-off".formatted(former);
        var confirmation = "{\"confirm\": \"%s\"}".formatted(former);
        assertThat(RawApi.call(lab.apiUri("witness"), "POST", path, confirmation).status())
                .isEqualTo(202);
        awaitForgotten(former);
        lab.post("/api/v1/arm");

        // Without a confirmation, the updated cluster fences the server by itself.
        var removed = loseMirrorWithoutFencing();
        awaitRefusal(removed);
        lab.removeServer(removed);

        List.of("alpha", "bravo").forEach(builds::update);
        assertThat(callAbout(removed, "GET").status()).as("the VM still waits").isEqualTo(200);
        lab.post("/api/v1/arm");
        awaitForgotten(removed);
        cluster.postServerAction("bravo", "/activate");
        vm.awaitMirrored();
        vm.assertFailsOver(() -> lab.cutPower("alpha"));
    }

    /** Returns a new server, which is off. Nothing tells the VM that its mirror there has ended. */
    private String loseMirrorWithoutFencing() {
        var server = lab.addServer();
        cluster.awaitField("web", "secondary", server);
        cluster.awaitField("web", "protection", "^PROTECTED$");
        var disarming = "{\"forSeconds\": 3600, \"reason\": \"test\"}";
        assertThat(RawApi.call(lab, "POST", "/api/v1/disarm", disarming).status()).isEqualTo(200);
        lab.cutPower(server);
        cluster.postServerAction(server, "/maintenance");
        return server;
    }

    private void awaitForgotten(String server) {
        await().atMost(ClusterDriver.TIMEOUT).until(() -> callAbout(server, "GET").status() == 404);
    }

    private String awaitRefusal(String server) {
        return await().atMost(ClusterDriver.TIMEOUT)
                .until(
                        () -> callAbout(server, "DELETE").body().path("detail").asString(""),
                        refusal -> refusal.contains("may still have an instance of web"))
                .replaceFirst("\\.$", "");
    }

    /** Asks the witness, which is the first node to have this build. */
    private RawApi.Response callAbout(String server, String method) {
        return RawApi.call(lab.apiUri("witness"), method, "/api/v1/servers/" + server, "");
    }
}
