package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import dev.belay.lab.ComponentFault;
import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Disconnects a server's uplink (its NIC on the client network) while a client uses a VM on that
 * server. Belay should reroute the traffic through the other server over VXLAN.
 */
@Tag("network")
class UplinkLossTest {
    private static final String VM_NAME = "cabled";
    private static final ObjectMapper JSON = Mappers.PLAIN;

    /** Allows for delays on a busy machine. */
    private static final Duration MAX_STALL = Duration.ofSeconds(10);

    /** Shortens the time for which a restored uplink must work before it is used again. */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("uplink", Map.of("BELAY_TRUST_UPLINK_AFTER", "3s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @AfterEach
    void restoreUplinks() {
        cluster.lab().servers().forEach(server -> setCarrier(server, true));
    }

    @Test
    void connectionSurvivesUplinkLossAndRecovery() {
        var guest = cluster.createVm(VM_NAME, TestVm.Disk.SHARED);
        cluster.awaitReachable(guest);
        var bootId = guest.bootId();
        var server = cluster.serverOf(VM_NAME);
        try (var client = new SteadyClient(guest.address())) {
            awaitMoreReplies(client);
            client.resetLongestWait();
            setCarrier(server, false);
            await("uplink failover")
                    .atMost(ClusterDriver.TIMEOUT)
                    .until(() -> !listLinks(server, "type", "vxlan").isEmpty());
            awaitMoreReplies(client);
            assertThat(client.stats().longestWait()).isLessThan(MAX_STALL);

            setCarrier(server, true);
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(cluster.lab().servers())
                                    .allMatch(name -> listLinks(name, "type", "vxlan").isEmpty()));
            awaitMoreReplies(client);
            assertThat(client.stats().isErrorFree()).as("%s", client.stats()).isTrue();
        }
        assertThat(guest.bootId()).isEqualTo(bootId);
        cluster.deleteVm(VM_NAME);
    }

    @Test
    void bypassesUplinkThatSilentlyDropsPackets() {
        var guest = cluster.createVm(VM_NAME, TestVm.Disk.SHARED);
        var server = cluster.serverOf(VM_NAME);
        try (var client = new ContinuousClient(guest.address(), 7)) {
            client.awaitMoreReplies(10);
            cluster.lab().injectFault(server, ComponentFault.UPLINK_SILENT);
            client.awaitMoreReplies(10);
        } finally {
            cluster.repair(server);
        }
        cluster.deleteVm(VM_NAME);
    }

    @Test
    void lockstepVmSwitchesToServerWithWorkingUplink() {
        try (var lockstepVm = LockstepVmDriver.create(LAB.lab())) {
            var primary = lockstepVm.primary();
            lockstepVm.assertUninterruptedWithWrites(
                    () -> setCarrier(primary, false), cluster.otherServer(primary));
        }
        // Restore the uplink first, because the API request that deletes the VM needs it.
        restoreUplinks();
        cluster.deleteVm(LockstepVmDriver.VM);
    }

    private static void awaitMoreReplies(SteadyClient client) {
        var repliesBefore = client.stats().replyCount();
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        client.stats().replyCount() > repliesBefore + 50
                                || !client.stats().isErrorFree());
        assertThat(client.stats().isErrorFree()).as("%s", client.stats()).isTrue();
    }

    /**
     * Simulates plugging or unplugging the uplink, by setting the other end of its veth pair up or
     * down.
     */
    private void setCarrier(String server, boolean isUp) {
        var peerIndex = listLinks(server, "dev", "up0").path(0).path("link_index").asInt();
        for (var link : runForJson("ip", "-j", "link")) {
            if (link.path("ifindex").asInt() == peerIndex) {
                run(
                        "ip",
                        "link",
                        "set",
                        "dev",
                        link.path("ifname").asString(),
                        isUp ? "up" : "down");
            }
        }
    }

    private JsonNode listLinks(String server, String... filter) {
        return runForJson(
                Stream.concat(
                                Stream.of(
                                        "ip",
                                        "-n",
                                        cluster.lab().namespace(server),
                                        "-j",
                                        "link",
                                        "show"),
                                Stream.of(filter))
                        .toArray(String[]::new));
    }

    private static JsonNode runForJson(String... command) {
        var text = run(command);
        return JSON.readTree(text.isBlank() ? "[]" : text);
    }

    private static String run(String... command) {
        try {
            var process = new ProcessBuilder(command).redirectErrorStream(true).start();
            return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
