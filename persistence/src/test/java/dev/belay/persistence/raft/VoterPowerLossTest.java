package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.appendCommand;
import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.store.JournalReply;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a Raft voter whose machine loses power and then reboots with the same address. The power
 * loss leaves the other voters with half-open TCP connections. The test needs root, because a
 * network namespace simulates the machine.
 */
@Tag("journal")
class VoterPowerLossTest {
    private static final String NAMESPACE = "belay-silent-c";
    private static final String BRIDGE = "blysilent";
    private static final String VETH = "blysilent0";
    private static final String CARRIER_VETH = "blysilent1";
    private static final String VOTER_MAC = "02:be:1a:94:07:02";
    private static final String HOST_IP = "10.94.7.1";
    private static final String VOTER_IP = "10.94.7.2";
    private static final int POWER_CUTS = 2;

    /** Allows for starting a JVM on a busy machine. */
    private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(150);

    /** Long enough for the other voters to attempt a reconnect. */
    private static final Duration OUTAGE_DURATION = Duration.ofSeconds(7);

    /**
     * Simulates the TCP backoff that a long outage would cause, so that recovery within {@link
     * #CATCH_UP_TIMEOUT} cannot be due to a retransmission.
     */
    private static final Duration MIN_RETRANSMIT_DELAY = Duration.ofSeconds(60);

    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(30);

    @TempDir Path directory;

    private static FileChannel lockFile;

    private volatile boolean isVoterUp;

    /**
     * The latest "status OFFSET LEADER" line printed by the {@link VoterProcess}. The offset equals
     * the number of events that the voter has.
     */
    private volatile String lastStatusLine = "";

    private Optional<Process> voterProcess = Optional.empty();

    @Test
    void voterCatchesUpPromptlyAfterRepeatedPowerCuts() throws Exception {
        var ports = TestVoters.freePorts(3);
        var addresses = new TreeMap<String, String>();
        addresses.put("a", HOST_IP + ":" + ports.get(0));
        addresses.put("b", HOST_IP + ":" + ports.get(1));
        addresses.put("c", VOTER_IP + ":" + ports.get(2));
        createBridge();
        powerOn();
        try (var voters =
                TestVoters.createUnstartedAt(
                        directory, Map.copyOf(addresses), settings -> settings)) {
            voters.startVoter("a");
            voters.startVoter("b");
            startVoterProcess(voters);
            await().atMost(STARTUP_TIMEOUT).until(() -> lastStatusLine.startsWith("status 0 "));
            long eventCount = 0;
            for (int i = 0; i < POWER_CUTS; i++) {
                eventCount = appendEvent(voters, eventCount);
                awaitCaughtUp(eventCount, STARTUP_TIMEOUT);
                powerOff();
                eventCount = writeDuringOutage(voters, eventCount);
                powerOn();
                startVoterProcess(voters);
                await().atMost(STARTUP_TIMEOUT).until(() -> isVoterUp);
                awaitCaughtUp(eventCount, CATCH_UP_TIMEOUT);
            }
            assertThat(voters.fatalErrors).isEmpty();
        }
    }

    private static long appendEvent(TestVoters voters, long eventCount) {
        assertThat(
                        awaitResult(
                                voters.journal("a")
                                        .append(appendCommand("vm|a", eventCount + 1, "x"))))
                .isEqualTo(new JournalReply.Done());
        return eventCount + 1;
    }

    private static long writeDuringOutage(TestVoters voters, long eventCount)
            throws InterruptedException {
        long deadlineNanos = System.nanoTime() + OUTAGE_DURATION.toNanos();
        long newEventCount = eventCount;
        while (System.nanoTime() < deadlineNanos) {
            newEventCount = appendEvent(voters, newEventCount);
            Thread.sleep(200);
        }
        return newEventCount;
    }

    private void awaitCaughtUp(long eventCount, Duration timeout) {
        await().atMost(timeout)
                .untilAsserted(() ->
                        assertThat(lastStatusLine).matches("status " + eventCount + " [abc]"));
    }

    private void startVoterProcess(TestVoters voters) throws Exception {
        isVoterUp = false;
        lastStatusLine = "";
        voterProcess =
                Optional.of(
                        VoterProcess.start(
                                voters.settings("c"),
                                this::onOutputLine,
                                "ip",
                                "netns",
                                "exec",
                                NAMESPACE));
    }

    private void onOutputLine(String line) {
        if (line.equals(VoterProcess.STARTED_LINE)) {
            isVoterUp = true;
        } else if (line.startsWith("status ")) {
            lastStatusLine = line;
        }
    }

    /**
     * Creates a network that silently drops packets to the powered-off machine. The bridge gets a
     * static neighbor entry and an extra port that always has a carrier. Without these, the kernel
     * would report the machine as unreachable.
     */
    private static void createBridge() throws Exception {
        run("ip link add " + BRIDGE + " type bridge");
        run("ip link add " + CARRIER_VETH + " type veth peer name " + CARRIER_VETH + "b");
        run("ip link set " + CARRIER_VETH + "b up");
        run("ip link set " + CARRIER_VETH + " master " + BRIDGE + " up");
        run("ip addr add " + HOST_IP + "/30 dev " + BRIDGE);
        run("ip link set " + BRIDGE + " up");
        run("ip neigh replace " + VOTER_IP + " lladdr " + VOTER_MAC + " dev " + BRIDGE);
        run(
                "ip route add %s dev %s src %s rto_min %ds"
                        .formatted(VOTER_IP, BRIDGE, HOST_IP, MIN_RETRANSMIT_DELAY.toSeconds()));
    }

    private static void powerOn() throws Exception {
        run("ip netns add " + NAMESPACE);
        run("ip link add " + VETH + " type veth peer name eth0 netns " + NAMESPACE);
        run("ip -n " + NAMESPACE + " link set eth0 address " + VOTER_MAC);
        run("ip link set " + VETH + " master " + BRIDGE + " up");
        run("ip -n " + NAMESPACE + " addr add " + VOTER_IP + "/30 dev eth0");
        run("ip -n " + NAMESPACE + " link set lo up");
        run("ip -n " + NAMESPACE + " link set eth0 up");
    }

    /**
     * Deletes the link first, so that the kernel's FIN or RST for the killed process never arrives.
     * Deleting only the namespace would not suffice, because lingering sockets can keep the
     * namespace and its link alive.
     */
    private void powerOff() throws Exception {
        run("ip link del " + VETH);
        if (voterProcess.isPresent()) {
            voterProcess.get().destroyForcibly().waitFor();
        }
        run("ip netns del " + NAMESPACE);
    }

    /** Keeps concurrent builds on one machine from deleting each other's network. */
    @BeforeAll
    static void acquireLock() throws IOException {
        lockFile =
                FileChannel.open(
                        Path.of("/run/" + NAMESPACE + ".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        await().atMost(STARTUP_TIMEOUT).until(() -> lockFile.tryLock() != null);
    }

    @AfterAll
    static void releaseLock() throws IOException {
        lockFile.close();
    }

    /** Also runs before the test, because an earlier run may have been killed. */
    @BeforeEach
    @AfterEach
    void cleanUp() throws Exception {
        if (voterProcess.isPresent()) {
            voterProcess.get().destroyForcibly().waitFor();
        }
        new ProcessBuilder("ip", "link", "del", VETH).start().waitFor();
        new ProcessBuilder("ip", "link", "del", CARRIER_VETH).start().waitFor();
        new ProcessBuilder("ip", "link", "del", BRIDGE).start().waitFor();
        new ProcessBuilder("ip", "netns", "del", NAMESPACE).start().waitFor();
    }

    private static void run(String command) throws Exception {
        var process =
                new ProcessBuilder(command.split(" "))
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        assertThat(process.waitFor()).as(command).isZero();
    }
}
