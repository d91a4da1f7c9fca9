package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests a cluster whose nodes communicate through an encrypted WireGuard tunnel. Failover must
 * work, and an outsider on the cluster network must be unable to read traffic or connect.
 */
@Tag("security")
class TunnelTest {
    /**
     * The ports for actor messages, for the Raft log, and for liveness checks of the node and of
     * its VM watchdogs.
     */
    private static final List<Integer> CLUSTER_PORTS = List.of(7355, 7356, 7357, 7358);

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("tunnel", TunnelTest::withEncryption);

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    private static LabOptions withEncryption(LabOptions options) {
        return options.withEncryption(true);
    }

    @Test
    void vmFailsOverAndOutsiderCanNeitherReadNorConnect() throws IOException {
        var eavesdropper = new Eavesdropper(LAB.lab());
        eavesdropper.startCounting();
        var guest = cluster.createVmWithDiskData("web");
        var originalServer = cluster.serverOf("web");
        var epoch = cluster.epoch("web");

        for (var port : CLUSTER_PORTS) {
            assertThat(eavesdropper.canConnect(originalServer, port))
                    .as("port %d of %s", port, originalServer)
                    .isFalse();
        }
        cluster.lab().cutPower(originalServer);
        cluster.awaitNewerEpoch("web", epoch, guest);

        assertThat(cluster.serverOf("web")).isEqualTo(cluster.otherServer(originalServer));
        assertThat(eavesdropper.encryptedPacketCount())
                .as("packets that WireGuard encrypted")
                .isPositive();
        eavesdropper.assertNoPlaintext();

        cluster.lab().start(originalServer);
        cluster.lab().awaitReady(originalServer, ClusterDriver.TIMEOUT);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.vm("web").path("protection").asString())
                                .isEqualTo("PROTECTED"));
        eavesdropper.assertNoPlaintext();
        cluster.deleteVm("web");
    }

    /** Peers switch to the new key once the node has announced it. */
    @Test
    void nodeRotatesKeyWhileVmRuns() throws IOException {
        var guest = cluster.createVmWithDiskData("mail");
        var server = cluster.serverOf("mail");
        var epoch = cluster.epoch("mail");
        var oldKey =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(() -> publicKey(server), key -> key.length() > "null".length());
        var eavesdropper = new Eavesdropper(LAB.lab());
        eavesdropper.startCounting();

        assertThat(
                        RawApi.call(LAB.lab(), "POST", "/api/v1/servers/" + server + "/new-key", "")
                                .status())
                .isEqualTo(200);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(publicKey(server)).hasSameSizeAs(oldKey).isNotEqualTo(oldKey));

        assertThat(cluster.epoch("mail"))
                .as("epoch of the VM (a failover would increase it)")
                .isEqualTo(epoch);
        assertThat(guest.appendLineToDisk("line")).isPresent();
        eavesdropper.assertNoPlaintext();
        cluster.deleteVm("mail");
    }

    @Test
    void encryptionCanBeDisabledAndEnabledWhileVmRuns() {
        try (var lockstepVm = LockstepVmDriver.create(LAB.lab())) {
            var epoch = lockstepVm.vmJson().path("epoch").asLong();

            lockstepVm.assertUninterruptedWithWrites(() -> setEncryption("DELETE", false), "");
            lockstepVm.assertUninterruptedWithWrites(() -> setEncryption("POST", true), "");

            assertThat(lockstepVm.vmJson().path("epoch").asLong())
                    .as("epoch of the VM (a failover would increase it)")
                    .isEqualTo(epoch);
            lockstepVm.assertNoClientErrors();
        }
        cluster.deleteVm(LockstepVmDriver.VM);
    }

    @Test
    void tunnelMtuFollowsNicMtu() throws IOException {
        var namespace = "belay-" + LAB.lab().name() + "-witness";
        for (int mtu : List.of(1400, 1500)) {
            Script.run("ip", "-n", namespace, "link", "set", "cl0", "mtu", String.valueOf(mtu));
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(Script.run("ip", "-n", namespace, "link", "show", "belay0"))
                                    .contains("mtu " + (mtu - 80)));
        }
    }

    /**
     * Enables or disables encryption and waits for all nodes. The API reports a node as "closed" if
     * the node rejects plaintext traffic.
     */
    private static void setEncryption(String httpMethod, boolean expectEnabled) {
        var path = "/api/v1/cluster/encryption";
        assertThat(RawApi.call(LAB.lab(), httpMethod, path, "").status()).isEqualTo(200);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(LAB.lab().get(path).orElseThrow().path("nodes"))
                                .hasSize(3)
                                .allSatisfy(node -> {
                                    assertThat(node.path("encrypted").asBoolean())
                                            .isEqualTo(expectEnabled);
                                    assertThat(node.path("closed").asBoolean())
                                            .isEqualTo(expectEnabled);
                                }));
    }

    /**
     * The tunnel's routing rule can vanish in production, because systemd-networkd deletes rules
     * that it does not manage.
     */
    @Test
    void restoresDeletedRoutingRule() throws IOException {
        var node = cluster.lab().servers().getFirst();

        assertThat(runIpRule(node, "del", "pref", "7354")).isEmpty();

        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> runIpRule(node, "show").contains("7354:"));
    }

    private static String runIpRule(String node, String... args) throws IOException {
        var command = new ArrayList<>(List.of("ip", "-n", LAB.lab().namespace(node), "-4", "rule"));
        command.addAll(List.of(args));
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    private static String publicKey(String node) {
        return LAB.lab()
                .get("/api/v1/cluster/encryption")
                .orElseThrow()
                .path("nodes")
                .valueStream()
                .filter(entry -> entry.path("name").asString().equals(node))
                .map(entry -> entry.path("key").asString())
                .findFirst()
                .orElseThrow();
    }
}
