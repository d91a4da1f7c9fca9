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
 * Nodes that speak encrypted from the start: a VM survives its server, and a stranger on the
 * cluster's network reads nothing and is heard by nobody. It needs WireGuard.
 */
@Tag("security")
class TunnelTest {
    /** Those of the actors, the journal, the node's lifeline and the leashes. */
    private static final List<Integer> PORTS = List.of(7355, 7356, 7357, 7358);

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("tunnel", TunnelTest::encrypted);

    private final Cluster cluster = new Cluster(LAB.lab());

    private static LabOptions encrypted(LabOptions options) {
        return options.withTunnel(true);
    }

    @Test
    void aVmMovesAndNobodyElseReadsOrIsHeard() throws IOException {
        var stranger = new Eavesdropper(LAB.lab());
        stranger.listen();
        var guest = cluster.createWithALine("web");
        var before = cluster.server("web");
        var epoch = cluster.epoch("web");

        for (var port : PORTS) {
            assertThat(stranger.reaches(before, port)).as("port %d of %s", port, before).isFalse();
        }
        cluster.lab().kill(before);
        cluster.awaitNewer("web", epoch, guest);

        assertThat(cluster.server("web")).isEqualTo(cluster.other(before));
        assertThat(stranger.encrypted()).as("packets that WireGuard encrypted").isPositive();
        assertThat(stranger.readable()).as("packets that a stranger could read").isZero();

        cluster.lab().start(before);
        cluster.lab().awaitReady(before, Cluster.PATIENCE);
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(cluster.vm("web").path("protection").asText())
                                .isEqualTo("PROTECTED"));
        assertThat(stranger.readable()).as("packets of a node that boots").isZero();
        cluster.delete("web");
    }

    /** Whoever it says that to hears it by the new one. */
    @Test
    void aNodeTakesAnotherKeyWhileItsVmRuns() throws IOException {
        var guest = cluster.createWithALine("mail");
        var server = cluster.server("mail");
        var epoch = cluster.epoch("mail");
        var key =
                await().atMost(Cluster.PATIENCE)
                        .until(() -> key(server), told -> told.length() > "null".length());
        var stranger = new Eavesdropper(LAB.lab());
        stranger.listen();

        assertThat(
                        Api.call(LAB.lab(), "POST", "/api/v1/servers/" + server + "/new-key", "")
                                .status())
                .isEqualTo(200);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(key(server)).hasSameSizeAs(key).isNotEqualTo(key));

        assertThat(cluster.epoch("mail")).as("its right to run").isEqualTo(epoch);
        assertThat(guest.append("line")).isPresent();
        assertThat(stranger.readable()).as("packets that a stranger could read").isZero();
        cluster.delete("mail");
    }

    /** One command each way, while a VM runs on two servers and somebody talks to it. */
    @Test
    void aRunningClusterSpeaksReadablyAndEncryptedAgain() {
        try (var twin = Twin.raise(LAB.lab())) {
            var before = twin.view().path("epoch").asLong();

            twin.goesUnnoticed(() -> encrypts("DELETE", false), "");
            twin.goesUnnoticed(() -> encrypts("POST", true), "");

            assertThat(twin.view().path("epoch").asLong()).as("its right to run").isEqualTo(before);
            twin.assertFlawless();
        }
        cluster.delete(Twin.VM);
    }

    @Test
    void theTunnelFollowsTheMtuOfTheNic() throws IOException {
        var namespace = "belay-" + LAB.lab().name() + "-witness";
        for (int mtu : List.of(1400, 1500)) {
            Script.run("ip", "-n", namespace, "link", "set", "cl0", "mtu", String.valueOf(mtu));
            await().atMost(Cluster.PATIENCE)
                    .untilAsserted(() ->
                            assertThat(Script.run("ip", "-n", namespace, "link", "show", "belay0"))
                                    .contains("mtu " + (mtu - 80)));
        }
    }

    private static void encrypts(String method, boolean wished) {
        var path = "/api/v1/cluster/encryption";
        assertThat(Api.call(LAB.lab(), method, path, "").status()).isEqualTo(200);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(LAB.lab().get(path).orElseThrow().path("nodes"))
                                .hasSize(3)
                                .allSatisfy(node -> {
                                    assertThat(node.path("encrypted").asBoolean())
                                            .isEqualTo(wished);
                                    assertThat(node.path("closed").asBoolean()).isEqualTo(wished);
                                }));
    }

    /** As systemd-networkd does with what it does not know. */
    @Test
    void aRoutingRuleThatSomebodyRemovesIsMadeAgain() throws IOException {
        var node = cluster.lab().servers().getFirst();

        assertThat(rules(node, "del", "pref", "7354")).isEmpty();

        await().atMost(Cluster.PATIENCE).until(() -> rules(node, "show").contains("7354:"));
    }

    private static String rules(String node, String... words) throws IOException {
        var command = new ArrayList<>(List.of("ip", "-n", LAB.lab().namespace(node), "-4", "rule"));
        command.addAll(List.of(words));
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    private static String key(String node) {
        return LAB.lab()
                .get("/api/v1/cluster/encryption")
                .orElseThrow()
                .path("nodes")
                .valueStream()
                .filter(told -> told.path("name").asText().equals(node))
                .map(told -> told.path("key").asText())
                .findFirst()
                .orElseThrow();
    }
}
