package dev.belay.persistence.raft;

import static dev.belay.persistence.raft.TestVoters.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a Raft leader that is replaced while its process is paused. After resuming, the old leader
 * has not yet detected its replacement, but must not renew the lease of a server that was fenced
 * during the pause (safety rule 8).
 *
 * <p>The old leader is voter "c", which runs in a separate JVM. The fenced server is "alpha".
 */
class PausedLeaderTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final Incarnation INCARNATION = new Incarnation(1);

    private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(150);

    /**
     * Voter "c" resolves {@code localhost} to this address, and the other voters resolve it to
     * 127.0.0.1. Proxies forward between the two addresses, so the test can isolate "c" by pausing
     * the proxies.
     */
    private static final String LOCALHOST_OF_C = "127.0.0.2";

    /** Keeps "c" from stepping down. An isolated leader steps down after twice this timeout. */
    private static final Duration LONG_ELECTION_TIMEOUT = Duration.ofSeconds(30);

    @TempDir Path directory;

    private volatile boolean isVoterCUp;

    private final List<Long> requestTimes = new CopyOnWriteArrayList<>();

    private record Renewal(long requestedAtNanos, Verdict verdict) {}

    private final List<Renewal> renewals = new CopyOnWriteArrayList<>();

    @Test
    void resumedLeaderDeniesLeaseOfServerFencedDuringPause() throws Exception {
        var ports = TestVoters.freePorts(3);
        try (var proxyToA = new PausableTcpProxy(LOCALHOST_OF_C, "127.0.0.1", ports.get(0));
                var proxyToB = new PausableTcpProxy(LOCALHOST_OF_C, "127.0.0.1", ports.get(1));
                var proxyToC = new PausableTcpProxy("127.0.0.1", LOCALHOST_OF_C, ports.get(2));
                var voters = createVoters(ports, false)) {
            var processC =
                    VoterProcess.start(
                            voters.settings("c"), this::onOutputLine, "env", hostsFileOverride());
            try {
                voters.startVoter("a");
                voters.startVoter("b");
                await().atMost(STARTUP_TIMEOUT).until(() -> isVoterCUp);
                assertLeaseDeniedAfterFencingDuringPause(
                        voters, processC, List.of(proxyToA, proxyToB, proxyToC));
            } finally {
                processC.destroyForcibly().waitFor();
            }
        }
    }

    /**
     * Voter "c" created the journal alone, so its settings do not list the voters that joined
     * later.
     */
    @Test
    void resumedLeaderDeniesLeaseWhenItsSettingsListOnlyItself() throws Exception {
        var ports = TestVoters.freePorts(3);
        try (var proxyToA = new PausableTcpProxy(LOCALHOST_OF_C, "127.0.0.1", ports.get(0));
                var proxyToB = new PausableTcpProxy(LOCALHOST_OF_C, "127.0.0.1", ports.get(1));
                var proxyToC = new PausableTcpProxy("127.0.0.1", LOCALHOST_OF_C, ports.get(2));
                var voters = createVoters(ports, true)) {
            var allVoters = voters.settings("c").voters();
            var processC =
                    VoterProcess.start(
                            asSoleFounder(voters.settings("c")),
                            this::onOutputLine,
                            "env",
                            hostsFileOverride());
            try {
                await().atMost(STARTUP_TIMEOUT).until(() -> isVoterCUp);
                voters.startVoter("a");
                voters.startVoter("b");
                await().atMost(STARTUP_TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> {
                            var _ = voters.journal("a").changeVoters(allVoters);
                            var _ = voters.journal("b").changeVoters(allVoters);
                            processC.outputWriter()
                                    .append(VoterProcess.changeVotersLine(allVoters))
                                    .flush();
                            return voters.journal("a").voterIds().size() == 3
                                    && voters.journal("b").voterIds().size() == 3;
                        });
                assertLeaseDeniedAfterFencingDuringPause(
                        voters, processC, List.of(proxyToA, proxyToB, proxyToC));
            } finally {
                processC.destroyForcibly().waitFor();
            }
        }
    }

    private static JournalSettings asSoleFounder(JournalSettings settings) {
        var address = String.valueOf(settings.voters().get(settings.node()));
        return new JournalSettings(
                settings.node(),
                Map.of(settings.node(), address),
                JournalSettings.BootstrapMode.CREATE,
                settings.directory(),
                settings.electionTimeoutMin(),
                Duration.ofSeconds(8),
                settings.attemptTimeout(),
                settings.requestTimeout(),
                settings.snapshotThreshold(),
                settings.recoveryId(),
                () -> {});
    }

    private TestVoters createVoters(List<Integer> ports, boolean joinExistingGroup) {
        return TestVoters.createUnstartedAt(
                directory,
                Map.of(
                        "a", "localhost:" + ports.get(0),
                        "b", "localhost:" + ports.get(1),
                        "c", "localhost:" + ports.get(2)),
                settings ->
                        (joinExistingGroup
                                        ? settings.withBootstrapMode(
                                                JournalSettings.BootstrapMode.JOIN)
                                        : settings)
                                .withElectionTimeouts(
                                        Duration.ofSeconds(1),
                                        settings.node().equals("c")
                                                ? LONG_ELECTION_TIMEOUT
                                                : Duration.ofSeconds(2)));
    }

    private String hostsFileOverride() throws IOException {
        var hosts = Files.writeString(directory.resolve("hosts"), LOCALHOST_OF_C + " localhost\n");
        return "JDK_JAVA_OPTIONS=-Djdk.net.hosts.file=" + hosts;
    }

    /**
     * Makes voter "c" renew alpha's lease repeatedly, and fences alpha while "c" is paused. Then
     * "c" runs in isolation for a while before it is reconnected.
     */
    private void assertLeaseDeniedAfterFencingDuringPause(
            TestVoters voters, Process processC, List<PausableTcpProxy> proxies) throws Exception {
        voters.forceLeader("c");
        append(voters, 1, new JournalGuard.Admits(ALPHA, INCARNATION));
        processC.outputWriter().append(ALPHA.value()).append('\n').flush();
        await().atMost(TestVoters.TIMEOUT).until(() -> verdictsSince(0).contains(Verdict.GRANTED));

        signal(processC, "STOP");
        proxies.forEach(PausableTcpProxy::pause);
        append(voters, 2, new JournalGuard.Fences(ALPHA, INCARNATION));
        long fencedAtNanos = System.nanoTime();
        signal(processC, "CONT");
        await().atMost(TestVoters.TIMEOUT)
                .until(() ->
                        requestTimes.stream()
                                        .filter(requestedAtNanos ->
                                                requestedAtNanos > fencedAtNanos)
                                        .count()
                                >= 10);
        proxies.forEach(PausableTcpProxy::resume);

        await().atMost(TestVoters.TIMEOUT).until(() -> verdictsSince(fencedAtNanos).size() >= 10);
        assertThat(verdictsSince(fencedAtNanos)).containsOnly(Verdict.FENCED);
    }

    private List<Verdict> verdictsSince(long sinceNanos) {
        return renewals.stream()
                .filter(renewal -> renewal.requestedAtNanos() > sinceNanos)
                .map(Renewal::verdict)
                .toList();
    }

    private static void append(TestVoters voters, long sequenceNr, JournalGuard guard) {
        var append =
                new Command.Append(
                        "server|alpha",
                        "w",
                        true,
                        List.of(new StoredEvent(sequenceNr, new byte[1])),
                        List.of(guard));
        assertThat(awaitResult(voters.journal("a").append(append)))
                .isEqualTo(new JournalReply.Done());
    }

    private static void signal(Process process, String signal) throws Exception {
        assertThat(
                        new ProcessBuilder("kill", "-" + signal, String.valueOf(process.pid()))
                                .start()
                                .waitFor())
                .isZero();
    }

    /** Records the lease renewal requests and replies that the {@link VoterProcess} prints. */
    private void onOutputLine(String line) {
        if (line.equals(VoterProcess.STARTED_LINE)) {
            isVoterCUp = true;
        } else if (line.startsWith("request ")) {
            requestTimes.add(Long.parseLong(line.split(" ")[1]));
        } else if (line.startsWith("reply ")) {
            var tokens = line.split(" ");
            renewals.add(new Renewal(Long.parseLong(tokens[1]), Verdict.valueOf(tokens[2])));
        }
    }
}
