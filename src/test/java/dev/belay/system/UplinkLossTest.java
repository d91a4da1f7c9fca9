package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.lab.PartFault;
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

/** The cable to the clients is pulled out of a server whose VM somebody talks to. */
@Tag("network")
class UplinkLossTest {
    private static final String VM = "cabled";
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Waits of a busy machine are in it. */
    private static final Duration SHORT = Duration.ofSeconds(10);

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("uplink", Map.of("BELAY_TRUST_UPLINK_AFTER", "3s"));

    private final Cluster cluster = new Cluster(LAB.lab());

    @AfterEach
    void plugInAll() {
        cluster.lab().servers().forEach(server -> carrier(server, true));
    }

    @Test
    void aClientsConnectionGoesOnWithoutTheCableAndWithItAgain() {
        var guest = cluster.create(VM, TestVm.Disk.SHARED);
        cluster.awaitAnswer(guest);
        var boot = guest.bootId();
        var server = cluster.server(VM);
        try (var client = new SteadyClient(guest.address())) {
            awaitMore(client);
            client.forget();
            carrier(server, false);
            await("a detour")
                    .atMost(Cluster.PATIENCE)
                    .until(() -> !links(server, "type", "vxlan").isEmpty());
            awaitMore(client);
            assertThat(client.seen().longest()).isLessThan(SHORT);

            carrier(server, true);
            await().atMost(Cluster.PATIENCE)
                    .untilAsserted(() ->
                            assertThat(cluster.lab().servers())
                                    .allMatch(each -> links(each, "type", "vxlan").isEmpty()));
            awaitMore(client);
            assertThat(client.seen().isFlawless()).as("%s", client.seen()).isTrue();
        }
        assertThat(guest.bootId()).isEqualTo(boot);
        cluster.delete(VM);
    }

    @Test
    void aSilentUplinkIsBypassedToo() {
        var guest = cluster.create(VM, TestVm.Disk.SHARED);
        var server = cluster.server(VM);
        try (var client = new Chatter(guest.address(), 7)) {
            client.awaitMore(10);
            cluster.lab().fail(server, PartFault.UPLINK_SILENT);
            client.awaitMore(10);
        } finally {
            cluster.repair(server);
        }
        cluster.delete(VM);
    }

    /** What the guest says is still compared, and the other copy is heard where it is. */
    @Test
    void oneInLockstepGoesOnWhereThereIsACable() {
        try (var twin = Twin.raise(LAB.lab())) {
            var first = twin.primary();
            twin.goesUnnoticed(() -> carrier(first, false), cluster.other(first));
        }
        // Its API is on that side, too.
        plugInAll();
        cluster.delete(Twin.VM);
    }

    private static void awaitMore(SteadyClient client) {
        var before = client.seen().replies();
        await().atMost(Cluster.PATIENCE)
                .until(() -> client.seen().replies() > before + 50 || !client.seen().isFlawless());
        assertThat(client.seen().isFlawless()).as("%s", client.seen()).isTrue();
    }

    /** Switches this machine's end of the server's cable to the clients. */
    private void carrier(String server, boolean there) {
        var end = links(server, "dev", "up0").path(0).path("link_index").asInt();
        for (var link : json("ip", "-j", "link")) {
            if (link.path("ifindex").asInt() == end) {
                run(
                        "ip",
                        "link",
                        "set",
                        "dev",
                        link.path("ifname").asText(),
                        there ? "up" : "down");
            }
        }
    }

    private JsonNode links(String server, String... which) {
        return json(
                Stream.concat(
                                Stream.of(
                                        "ip",
                                        "-n",
                                        cluster.lab().namespace(server),
                                        "-j",
                                        "link",
                                        "show"),
                                Stream.of(which))
                        .toArray(String[]::new));
    }

    private static JsonNode json(String... command) {
        var text = run(command);
        try {
            return JSON.readTree(text.isBlank() ? "[]" : text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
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
