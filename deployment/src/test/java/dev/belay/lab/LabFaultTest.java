package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.lab.Lab.Direction;
import dev.belay.lab.LabStatus.Link;
import dev.belay.lab.LabStatus.State;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * Tests the faults that a {@link Lab} can inject. A power cut kills all processes of a node,
 * whereas a crash affects only its JVM. The lab has two servers, alpha and bravo, and a witness.
 * These tests require root.
 */
@Tag("tools")
class LabFaultTest extends FakeNodeLabFixture {
    private static final String LAB_NAME = "fault-test";

    @Test
    void powerCutSendsNoFinOrRst() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME));
                var client = new Socket(lab.apiUri("alpha").getHost(), LabPlan.API_PORT)) {
            installFinRstCounter(lab);

            lab.cutPower("alpha");

            assertThat(lab.processIds("alpha")).isEmpty();
            var status = lab.status().nodes().getFirst();
            assertThat(status.state()).isEqualTo(State.OFF);
            assertThat(status.link()).isEqualTo(Link.DOWN);
            // Wait long enough for the first FIN retransmissions.
            Shell.sleep(1500);
            assertThat(finRstCount(lab)).isZero();
            client.setSoTimeout(200);
            assertThatThrownBy(() -> client.getInputStream().read())
                    .isInstanceOf(SocketTimeoutException.class);

            // Verify that the counter works: killing processes while the links are up must increase
            // it.
            lab.killProcesses("bravo");

            awaitCondition(() -> finRstCount(lab) > 0);
            assertThatThrownBy(() -> lab.cutPower("alpha"))
                    .hasMessageContainingAll("alpha", "already off");
        }
    }

    @Test
    void powerOnRebootsNodeAndKeepsData() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME))) {
            var firstBootId = alphaBootId(lab);
            Files.writeString(lab.dataDirectory("alpha").resolve("journal"), "kept");
            var runtimeFile = lab.directory().resolve("alpha/run/socket");
            Files.writeString(runtimeFile, "lost");
            lab.cutPower("alpha");

            assertThat(lab.start("alpha")).isTrue();
            lab.awaitReady(TIMEOUT);

            assertThat(lab.start("alpha")).isFalse();
            assertThat(alphaBootId(lab)).isNotEqualTo(firstBootId);
            assertThat(lab.dataDirectory("alpha").resolve("journal")).hasContent("kept");
            assertThat(runtimeFile).doesNotExist();
            assertThat(lab.status().nodes().getFirst().bootCount()).isEqualTo(2);
            sendDatagram(lab, "bravo", "alpha", "welcome");
            awaitCondition(() -> hasReceived(lab, "alpha", "welcome"));
        }
    }

    @Test
    void crashedNodeRestartsWithSameBootId() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME))) {
            var firstBootId = alphaBootId(lab);
            var originalPid = lab.status().nodes().getFirst().jvmPid();

            lab.crashNodeProcess("alpha");
            awaitCondition(() -> !lab.status().nodes().getFirst().jvmPid().equals(originalPid));
            lab.awaitReady(TIMEOUT);

            assertThat(alphaBootId(lab)).isEqualTo(firstBootId);

            lab.crashWithoutRestart("alpha");

            assertThat(lab.status().nodes().getFirst().state()).isEqualTo(State.STOPPED);
            assertThat(lab.start("alpha")).isTrue();
            lab.awaitReady(TIMEOUT);
            assertThat(alphaBootId(lab)).isEqualTo(firstBootId);
        }
    }

    @Test
    void crashLeavesOtherProcessesRunning() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            Shell.startDetached(
                    home.resolve("guest.log"),
                    java.util.Map.of(),
                    List.of("ip", "netns", "exec", lab.namespace("alpha"), "sleep", "1000"));
            awaitCondition(() -> lab.processIds("alpha").size() == 3);

            lab.crashWithoutRestart("alpha");

            assertThat(lab.processIds("alpha")).hasSize(1);

            lab.cutPower("alpha");

            assertThat(lab.processIds("alpha")).isEmpty();
        }
    }

    @Test
    void pausedNodeDoesNotRespondUntilResumed() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.pause("bravo");

            assertThat(lab.status().nodes().get(1).state()).isEqualTo(State.PAUSED);
            assertThat(LabApi.notReadyReason(lab.apiUri("bravo"))).contains("not responding");

            lab.resume("bravo");

            awaitAllReady(lab);

            lab.pause("bravo");
            lab.cutPower("bravo");

            assertThat(lab.processIds("bravo")).isEmpty();
        }
    }

    @Test
    void healNetworkRemovesBandwidthLimit() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.limitBandwidth("alpha", 1);
            assertThat(rateLimitsOnAlphaLink(lab))
                    .hasSize(2)
                    .allMatch(limit -> limit.contains("rate 1Mbit"));

            lab.healNetwork("alpha");

            assertThat(rateLimitsOnAlphaLink(lab)).isEmpty();
        }
    }

    private static List<String> rateLimitsOnAlphaLink(Lab lab) {
        return Stream.of(lab.namespace("alpha"), lab.switchNamespace())
                .flatMap(namespace -> Shell.run("tc", "-n", namespace, "qdisc", "show").lines())
                .filter(qdisc -> qdisc.contains("tbf"))
                .toList();
    }

    @Test
    void networkCutDropsTrafficInSelectedDirections() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            installFinRstCounter(lab);

            lab.cutNetwork("alpha", Direction.OUT);
            assertThat(alphaLink(lab)).isEqualTo(Link.CUT_OUT);
            assertDeliveryFromAndToAlpha(lab, "1", false, true);

            lab.healNetwork("alpha");
            assertThat(alphaLink(lab)).isEqualTo(Link.UP);
            assertDeliveryFromAndToAlpha(lab, "2", true, true);

            lab.cutNetwork("alpha", Direction.IN);
            assertThat(alphaLink(lab)).isEqualTo(Link.CUT_IN);
            assertDeliveryFromAndToAlpha(lab, "3", true, false);

            lab.cutNetwork("alpha", Direction.BOTH);
            assertThat(alphaLink(lab)).isEqualTo(Link.CUT);
            assertDeliveryFromAndToAlpha(lab, "4", false, false);
            // A cut is idempotent, and affects neither the API nor other nodes.
            lab.cutNetwork("alpha", Direction.BOTH);
            awaitAllReady(lab);
            sendDatagram(lab, "bravo", "witness", "unaffected");
            awaitCondition(() -> hasReceived(lab, "witness", "unaffected"));

            lab.healNetwork("alpha");
            assertDeliveryFromAndToAlpha(lab, "5", true, true);
            assertThat(finRstCount(lab)).isZero();
            assertThat(lab.lastLogLines("bravo", 100))
                    .noneMatch(line -> line.contains("ended") || line.contains("exited"));
        }
    }

    @Test
    void networkCutBetweenTwoNodesDoesNotAffectOthers() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.cutNetwork("alpha", "bravo", Direction.OUT);
            assertThat(alphaLink(lab)).isEqualTo(Link.CUT_PAIR);
            assertDeliveryFromAndToAlpha(lab, "1", false, true);

            lab.cutNetwork("alpha", "bravo", Direction.BOTH);
            assertDeliveryFromAndToAlpha(lab, "2", false, false);
            sendDatagram(lab, "alpha", "witness", "from alpha");
            sendDatagram(lab, "bravo", "witness", "from bravo");
            awaitCondition(() ->
                    hasReceived(lab, "witness", "from alpha")
                            && hasReceived(lab, "witness", "from bravo"));

            // Healing either node removes the cut.
            lab.healNetwork("bravo");
            assertThat(alphaLink(lab)).isEqualTo(Link.UP);
            assertDeliveryFromAndToAlpha(lab, "3", true, true);
            assertThatThrownBy(() -> lab.cutNetwork("alpha", "alpha", Direction.BOTH))
                    .isInstanceOf(LabException.class);
        }
    }

    @Test
    void linkIsUpAfterFlapping() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            var flapping =
                    CompletableFuture.runAsync(
                            () ->
                                    lab.flapNetwork(
                                            "alpha", Duration.ofSeconds(2), Duration.ofSeconds(11)),
                            Thread::startVirtualThread);
            awaitCondition(() -> alphaLink(lab) == Link.CUT);
            awaitCondition(() -> alphaLink(lab) == Link.UP);
            awaitCondition(() -> alphaLink(lab) == Link.CUT);
            assertThat(flapping).succeedsWithin(TIMEOUT);
            assertThat(alphaLink(lab)).isEqualTo(Link.UP);
        }
    }

    /**
     * A timed network cut must expire by itself, because a command to end it could run late on a
     * busy machine.
     */
    @Test
    void timedNetworkCutExpires() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            var state = new LabStore(home).read(LAB_NAME).orElseThrow();
            new LabNetwork(state).cutFor(state.node("alpha"), Duration.ofHours(1));
            assertThat(alphaLink(lab)).isEqualTo(Link.CUT);

            new LabNetwork(state).cutFor(state.node("alpha"), Duration.ofMillis(1500));

            awaitCondition(() -> alphaLink(lab) == Link.UP);
            assertDeliveryFromAndToAlpha(lab, "1", true, true);
        }
    }

    @Test
    void shiftsWallClockButNotMonotonicClock() {
        try (var lab = Lab.up(options(LAB_NAME).withFakeClock(true))) {
            var before = alphaClocks(lab);

            lab.shiftClock("alpha", Duration.ofHours(1));
            awaitCondition(() ->
                    alphaClocks(lab).path("wall").asLong() - System.currentTimeMillis()
                            > 3_500_000);
            lab.shiftClock("alpha", Duration.ofHours(-1));
            awaitCondition(() ->
                    alphaClocks(lab).path("wall").asLong() - System.currentTimeMillis()
                            < -3_500_000);

            var elapsedNanos =
                    alphaClocks(lab).path("monotonic").asLong() - before.path("monotonic").asLong();
            assertThat(elapsedNanos).isBetween(0L, Duration.ofMinutes(30).toNanos());
        }
    }

    @Test
    void rejectsClockShiftWithoutFakeClock() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            assertThatThrownBy(() -> lab.shiftClock("alpha", Duration.ofHours(1)))
                    .isInstanceOf(LabException.class)
                    .hasMessageContaining("--fake-clock");
        }
    }

    @Test
    void workingFenceAgentCutsPowerAndReportsOff() {
        try (var lab = Lab.up(options(LAB_NAME).withFenceAgents(FenceBehavior.WORKS))) {
            installFinRstCounter(lab);
            assertThat(runFenceAgent(lab, "alpha", "status")).isZero();

            assertThat(runFenceAgent(lab, "alpha", "off")).isZero();
            assertThat(runFenceAgent(lab, "alpha", "status")).isEqualTo(2);

            assertThat(lab.processIds("alpha")).isEmpty();
            assertThat(lab.status().nodes().getFirst().state()).isEqualTo(State.OFF);
            assertThat(finRstCount(lab)).isZero();
            // Fencing a server that is already off succeeds too.
            assertThat(runFenceAgent(lab, "alpha", "off")).isZero();
            assertThat(lab.start("alpha")).isTrue();
            lab.awaitReady(TIMEOUT);
            assertThat(runFenceAgent(lab, "alpha", "status")).isZero();
            lab.cutPower("bravo");
            assertThat(runFenceAgent(lab, "bravo", "off")).isZero();
            assertThat(runFenceAgent(lab, "bravo", "status")).isEqualTo(2);
        }
    }

    @Test
    void fenceAgentKillsProcessBlockedOnHungDisk() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME).withFenceAgents(FenceBehavior.WORKS))) {
            var file = lab.disksDirectory("alpha").resolve("unread").toString();
            Shell.run("dd", "if=/dev/urandom", "of=" + file, "bs=4k", "count=1", "oflag=direct");
            var reader = startReader(lab, Path.of(file));
            lab.injectFault("alpha", ComponentFault.DISK_HANG);
            reader.getOutputStream().close();
            blockProcessOnDisk(lab);
            awaitCondition(() ->
                    new NodeProcesses(lab.namespace("alpha"))
                            .listProcesses().stream()
                                    .anyMatch(process ->
                                            process.pid() == reader.pid()
                                                    && process.state() == 'D'));

            assertThat(runFenceAgent(lab, "alpha", "off")).isZero();

            assertThat(lab.processIds("alpha")).isEmpty();
        }
    }

    @Test
    void lyingFenceAgentLeavesServerRunning() {
        try (var lab = Lab.up(options(LAB_NAME).withFenceAgents(FenceBehavior.LIES))) {
            assertThat(runFenceAgent(lab, "alpha", "off")).isZero();
            assertThat(runFenceAgent(lab, "alpha", "status")).isEqualTo(2);
            awaitAllReady(lab);
        }
    }

    private static JsonNode alphaClocks(Lab lab) {
        return LabApi.get(List.of(lab.apiUri("alpha")), "/clock").orElseThrow();
    }

    /**
     * Runs a server's fence agent (its remote power switch) as the witness would, and returns the
     * exit code. For the {@code status} action, 0 means on and 2 means off.
     */
    private static int runFenceAgent(Lab lab, String server, String action) {
        var agentConfig =
                Shell.run("cat", lab.directory().resolve("witness/belay.conf").toString())
                        .lines()
                        .map(String::strip)
                        .filter(line -> line.startsWith(server + " { program"))
                        .findFirst()
                        .orElseThrow();
        var program = agentConfig.replaceAll(".*program = \"([^\"]+)\".*", "$1");
        var options =
                agentConfig
                        .replaceAll(".*options \\{ (.*) } }", "$1")
                        .replace("\"", "")
                        .replace(" = ", "=")
                        .replace(", ", "\n");
        return Shell.tryRun(
                        options + "\naction=" + action + "\n",
                        "ip",
                        "netns",
                        "exec",
                        lab.namespace("witness"),
                        program)
                .exitCode();
    }

    private static String alphaBootId(Lab lab) throws IOException {
        return Files.readString(lab.directory().resolve("alpha/belay.conf"))
                .lines()
                .filter(line -> line.contains("boot-id"))
                .findFirst()
                .orElseThrow();
    }

    private static Link alphaLink(Lab lab) {
        var labHome = Objects.requireNonNull(lab.directory().getParent());
        var state = new LabStore(labHome).read(lab.name()).orElseThrow();
        return Objects.requireNonNull(new LabNetwork(state).linkStates().get("alpha"));
    }

    /**
     * Counts the TCP FIN and RST packets that cross the lab's switch, in a chain named "farewells".
     */
    private static void installFinRstCounter(Lab lab) {
        Shell.runWithInput(
                """
                table bridge watch {
                  chain farewells {
                    type filter hook forward priority -400; policy accept;
                    tcp flags & (fin|rst) != 0 counter
                  }
                }
                """,
                "ip",
                "netns",
                "exec",
                lab.switchNamespace(),
                "nft",
                "-f",
                "-");
    }

    private static long finRstCount(Lab lab) {
        var listing =
                Shell.run(
                        "ip",
                        "netns",
                        "exec",
                        lab.switchNamespace(),
                        "nft",
                        "list",
                        "chain",
                        "bridge",
                        "watch",
                        "farewells");
        return Long.parseLong(listing.replaceAll("(?s).*counter packets (\\d+).*", "$1"));
    }

    private static void sendDatagram(Lab lab, String from, String to, String text) {
        Shell.run(
                "ip",
                "netns",
                "exec",
                lab.namespace(from),
                "bash",
                "-c",
                "echo " + text + " >/dev/udp/" + lab.clusterAddress(to) + "/7355");
    }

    private static boolean hasReceived(Lab lab, String node, String text) {
        return lab.lastLogLines(node, 1000).contains("received " + text);
    }

    private static void assertDeliveryFromAndToAlpha(
            Lab lab, String messageId, boolean expectOutbound, boolean expectInbound) {
        sendDatagram(lab, "alpha", "bravo", "out" + messageId);
        sendDatagram(lab, "bravo", "alpha", "in" + messageId);
        if (expectOutbound) {
            awaitCondition(() -> hasReceived(lab, "bravo", "out" + messageId));
        }
        if (expectInbound) {
            awaitCondition(() -> hasReceived(lab, "alpha", "in" + messageId));
        }
        if (!expectOutbound || !expectInbound) {
            // Delivery takes milliseconds, or up to a second if ARP has to retry.
            Shell.sleep(2000);
        }
        assertThat(hasReceived(lab, "bravo", "out" + messageId))
                .as("sent by alpha")
                .isEqualTo(expectOutbound);
        assertThat(hasReceived(lab, "alpha", "in" + messageId))
                .as("sent to alpha")
                .isEqualTo(expectInbound);
    }
}
