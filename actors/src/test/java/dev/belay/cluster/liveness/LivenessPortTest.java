package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.PeerHints;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.beacon.NodeSummary;
import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.server.ServerLiveness.ConnectResult;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the liveness port over loopback sockets. Other nodes probe this port to check that a node
 * is running. They also use it to renew their leases when they cannot use their own journal (Raft
 * log). On the wire, "look" is the probe, "here" is its reply, and "remember" announces a cluster
 * version.
 */
class LivenessPortTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final Incarnation INCARNATION = new Incarnation(7);

    /**
     * The results of connecting to the node's own port and to the port of its replicas (VM
     * processes). If the node replies, the replica port is not probed and counts as NO_RESPONSE.
     */
    record ProbeResult(ConnectResult node, ConnectResult replicas) {}

    private final ConcurrentLinkedQueue<ProbeResult> results = new ConcurrentLinkedQueue<>();

    private volatile Optional<Long> removedUid = Optional.empty();

    private static LivenessPort openLivenessPort(ServerName name, int port) throws IOException {
        return LivenessPort.open(
                "127.0.0.1",
                port,
                () -> new LivenessPort.StatusReply(name, "run", INCARNATION, 2500),
                new DisarmCountdown());
    }

    /**
     * Returns a free port below the ephemeral range, so that the kernel does not assign it to
     * another socket.
     */
    private static int freePort() {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(15_000, 32_000);
            try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                return port;
            } catch (IOException _) {
                // The port is in use, so try another.
            }
        }
    }

    private static Beacons beacons(ServerName self, int port) {
        return new Beacons(
                new NodeDirectory(
                        self,
                        List.of(
                                new Node(ALPHA, Role.SERVER, "127.0.0.1", 1, true, ""),
                                new Node(
                                        new ServerName("observer"),
                                        Role.WITNESS,
                                        "127.0.0.2",
                                        1,
                                        true,
                                        ""))),
                port);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void restingProbeWakesWhenBeaconsStopOrTheConnectionCloses(boolean isClosed) throws Exception {
        int port = freePort();
        var summary = new NodeSummary(1, 1, true, 0, 0, 0, Set.of(), false);
        var restingTicks = new AtomicInteger();
        var remote = beacons(ALPHA, port);
        try (var local = beacons(new ServerName("observer"), port);
                var listener =
                        ServerSocketChannel.open().bind(new InetSocketAddress("127.0.0.1", port));
                var client = SocketChannel.open(listener.getLocalAddress());
                var server = listener.accept()) {
            local.start(() -> summary);
            remote.start(() -> summary);
            var rest = new ProbeRest(local, ALPHA, () -> restingTicks.incrementAndGet() > 0);
            // A busy machine can delay the beacons, which rightly ends a rest early.
            var isOpen =
                    new FutureTask<>(() -> {
                        boolean open;
                        do {
                            open =
                                    rest.await(
                                            client,
                                            new LivenessPort.StatusReply(
                                                    ALPHA, "run", INCARNATION, 2500));
                        } while (open && (isClosed || restingTicks.get() < 3));
                        return open;
                    });
            Thread.ofPlatform().daemon().start(isOpen);
            await().atMost(60, TimeUnit.SECONDS).until(() -> restingTicks.get() >= 3);
            if (isClosed) {
                server.shutdownOutput();
            } else {
                remote.close();
            }
            assertThat(isOpen.get(20, TimeUnit.SECONDS)).isEqualTo(!isClosed);
        } finally {
            remote.close();
        }
    }

    private Runnable startProbe(int clusterPort, int nodePort, int replicaPort) {
        return LivenessProbe.start(
                new Node(ALPHA, Role.SERVER, "127.0.0.1", clusterPort, true, ""),
                new LivenessPort.Ports(nodePort, replicaPort),
                () -> removedUid,
                new ProbeRest(beacons(ALPHA, nodePort), ALPHA, () -> true),
                (node, replicas, _) -> results.add(new ProbeResult(node, replicas)));
    }

    private void awaitProbeResult(ProbeResult expected) {
        results.clear();
        await().atMost(20, TimeUnit.SECONDS).until(() -> results.contains(expected));
    }

    private void assertProbeReportsSilent(int clusterPort, int nodePort, int replicaPort) {
        var stopProbe = startProbe(clusterPort, nodePort, replicaPort);
        try {
            awaitProbeResult(new ProbeResult(ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE));
            assertThat(results)
                    .containsOnly(
                            new ProbeResult(ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE));
        } finally {
            stopProbe.run();
        }
    }

    /** {@code announce} returns the nodes that did not acknowledge the version. */
    @Test
    void persistsAnnouncedVersionBeforeAcknowledging() throws IOException {
        int port = freePort();
        var nodeDirectory =
                new NodeDirectory(
                        new ServerName("self"),
                        List.of(
                                new Node(ALPHA, Role.SERVER, "127.0.0.1", port, true, ""),
                                new Node(
                                        new ServerName("self"),
                                        Role.SERVER,
                                        "127.0.0.2",
                                        port,
                                        true,
                                        "")));
        var persistedVersion = new AtomicInteger();
        try (var alpha = openLivenessPort(ALPHA, port)) {
            alpha.setVersionUpgradeListener(persistedVersion::set);

            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            VersionAnnouncement.announce(nodeDirectory, port, ClusterVersion.NEWEST)
                                    .isEmpty());
            assertThat(persistedVersion).hasValue(ClusterVersion.NEWEST);
            // An older version is accepted too, because a node of the previous release may announce
            // it.
            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            VersionAnnouncement.announce(nodeDirectory, port, ClusterVersion.OLDEST)
                                    .isEmpty());
            assertThat(persistedVersion).hasValue(ClusterVersion.OLDEST);
            assertThat(VersionAnnouncement.announce(nodeDirectory, port, ClusterVersion.NEWEST + 1))
                    .containsExactly(ALPHA);
            alpha.setVersionUpgradeListener(_ -> {
                throw new IllegalStateException("the disk is full");
            });
            assertThat(VersionAnnouncement.announce(nodeDirectory, port, ClusterVersion.NEWEST))
                    .containsExactly(ALPHA);
        }
        assertThat(VersionAnnouncement.announce(nodeDirectory, port, ClusterVersion.NEWEST))
                .containsExactly(ALPHA);
    }

    @Test
    void liveNodeRepliesAndDeadNodeRefusesConnection() throws IOException {
        int port = freePort();
        int closedPort = freePort();
        var stopProbe = startProbe(closedPort, port, closedPort);
        try {
            awaitProbeResult(new ProbeResult(ConnectResult.REFUSED, ConnectResult.REFUSED));
            try (var _ = openLivenessPort(ALPHA, port)) {
                awaitProbeResult(
                        new ProbeResult(ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE));
            }
        } finally {
            stopProbe.run();
        }
    }

    @Test
    void probesReplicaPortWhenNodePortIsClosed() throws IOException {
        int closedPort = freePort();
        try (var replicaSocket = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            var stopProbe = startProbe(closedPort, closedPort, replicaSocket.getLocalPort());
            try {
                awaitProbeResult(new ProbeResult(ConnectResult.REFUSED, ConnectResult.RESPONDED));
            } finally {
                stopProbe.run();
            }
        }
    }

    @Test
    void hungProcessWithOpenPortCountsAsSilent() throws IOException {
        try (var hungSocket = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            assertProbeReportsSilent(
                    hungSocket.getLocalPort(), hungSocket.getLocalPort(), freePort());
        }
    }

    @Test
    void watchdogsOfHungProcessRespondOnlyWhileTheyCloseConnections() throws IOException {
        var loopback = InetAddress.getByName("127.0.0.1");
        try (var node = new ServerSocket(0, 50, loopback);
                var watchdog = new ServerSocket(0, 1000, loopback)) {
            var stopProbe =
                    startProbe(node.getLocalPort(), node.getLocalPort(), watchdog.getLocalPort());
            try {
                var onlyNodeHangs =
                        new ProbeResult(ConnectResult.NO_RESPONSE, ConnectResult.RESPONDED);
                await().atMost(20, TimeUnit.SECONDS)
                        .pollInterval(Duration.ofMillis(1))
                        .until(() -> {
                            watchdog.accept().close();
                            return results.contains(onlyNodeHangs);
                        });
                // From now on, only the kernel accepts connections.
                awaitProbeResult(
                        new ProbeResult(ConnectResult.NO_RESPONSE, ConnectResult.NO_RESPONSE));
            } finally {
                stopProbe.run();
            }
        }
    }

    @Test
    void closedLivenessPortCountsAsSilentWhileClusterPortIsOpen() throws IOException {
        int closedPort = freePort();
        try (var clusterSocket = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            assertProbeReportsSilent(clusterSocket.getLocalPort(), closedPort, closedPort);
        }
    }

    @Test
    void replyFromWrongNodeCountsAsSilent() throws IOException {
        int port = freePort();
        try (var _ = openLivenessPort(BRAVO, port)) {
            assertProbeReportsSilent(port, port, port);
        }
    }

    @Test
    void rejectsGarbageWithoutBlockingOtherClients() throws IOException {
        try (var livenessPort = openLivenessPort(ALPHA, 0);
                var garbageClient = new Socket("127.0.0.1", livenessPort.port());
                var client = new Socket("127.0.0.1", livenessPort.port())) {
            garbageClient.getOutputStream().write("x".repeat(5000).getBytes(LivenessPort.ASCII));
            client.getOutputStream().write("what\nbelay/1 look\n".getBytes(LivenessPort.ASCII));
            var in = LivenessPort.reader(client);
            assertThat(LivenessPort.readLine(in)).startsWith("belay/1 refused ");
            assertThat(LivenessPort.readLine(in)).isEqualTo("belay/1 here alpha run 7 2500");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "belay/1 endpoint, endpoint GUARDED",
        "belay/1 leaving, leaving NO",
        "belay/1 report, report UNKNOWN",
        "belay/1 remember 2, refused",
        "belay/1 removed 5, here alpha",
        "belay/1 removed x, refused not a UID: x",
        "belay/1 renew 1 alpha 7, refused the journal is not up",
        "belay/1 renew 1 alpha, refused expected",
        "belay/1 removed 5 6, refused expected",
        "belay/1 remember 1, refused expected",
        "belay/1 look again, refused expected",
        "belay/1 qemus, refused expected",
        "belay/2 look, refused expected",
        "'', refused expected"
    })
    void repliesWithDefaultsDuringStartupAndRefusesMalformedRequests(String request, String reply)
            throws IOException {
        try (var livenessPort = openLivenessPort(ALPHA, 0);
                var client = new Socket("127.0.0.1", livenessPort.port())) {
            client.getOutputStream().write((request + "\n").getBytes(LivenessPort.ASCII));
            assertThat(LivenessPort.readLine(LivenessPort.reader(client)))
                    .startsWith("belay/1 " + reply);
        }
    }

    /**
     * The probe must report the removal, because regular cluster connections can take minutes to
     * recover after a partition.
     */
    @Test
    void probeNotifiesNodeOfItsRemovalFromCluster() throws IOException {
        int closedPort = freePort();
        var notifiedUids = new ConcurrentLinkedQueue<Long>();
        try (var livenessPort = openLivenessPort(ALPHA, 0)) {
            livenessPort.setRemovalListener(notifiedUids::add);
            var stopProbe = startProbe(closedPort, livenessPort.port(), closedPort);
            try {
                awaitProbeResult(
                        new ProbeResult(ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE));
                assertThat(notifiedUids).isEmpty();
                removedUid = Optional.of(Long.MIN_VALUE);
                await().atMost(20, TimeUnit.SECONDS)
                        .until(() -> notifiedUids.contains(Long.MIN_VALUE));
                awaitProbeResult(
                        new ProbeResult(ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE));
                removedUid = Optional.empty();
                awaitProbeResult(
                        new ProbeResult(ConnectResult.RESPONDED, ConnectResult.NO_RESPONSE));
            } finally {
                stopProbe.run();
            }
        }
    }

    private static FallbackLeaseAuthority leaseAuthorityOfAlpha(int port) {
        return new FallbackLeaseAuthority(
                new NodeDirectory(
                        ALPHA,
                        List.of(
                                new Node(ALPHA, Role.SERVER, "127.0.0.2", 1, true, ""),
                                new Node(BRAVO, Role.SERVER, "127.0.0.1", 1, true, ""))),
                port,
                PeerHints.NONE);
    }

    /** Retries until a renewal returns a verdict, because a request to a slow peer may time out. */
    private static Verdict awaitVerdict(FallbackLeaseAuthority authority) {
        return await().atMost(60, TimeUnit.SECONDS)
                .pollDelay(Duration.ZERO)
                .ignoreExceptions()
                .until(
                        () ->
                                authority
                                        .renew(ALPHA, INCARNATION)
                                        .toCompletableFuture()
                                        .get(20, TimeUnit.SECONDS),
                        Objects::nonNull);
    }

    @Test
    void renewsLeaseThroughPeerBeforeLocalJournalIsUp() throws Exception {
        try (var livenessPort = openLivenessPort(BRAVO, 0)) {
            var authority = leaseAuthorityOfAlpha(livenessPort.port());
            assertThat(authority.renew(ALPHA, INCARNATION).toCompletableFuture())
                    .as("the peer's journal is not up either")
                    .failsWithin(Duration.ofSeconds(20));

            livenessPort.setLeaseAuthority((server, incarnation) ->
                    CompletableFuture.completedFuture(
                            server.equals(ALPHA) && incarnation.equals(INCARNATION)
                                    ? Verdict.GRANTED
                                    : Verdict.UNKNOWN));
            assertThat(awaitVerdict(authority)).isEqualTo(Verdict.GRANTED);

            livenessPort.setLeaseAuthority(
                    (_, _) -> CompletableFuture.completedFuture(Verdict.FENCED));
            assertThat(awaitVerdict(authority)).isEqualTo(Verdict.FENCED);
        }
    }

    @Test
    void grantsNoLeaseWithoutQuorum() throws IOException {
        try (var livenessPort = openLivenessPort(BRAVO, 0)) {
            livenessPort.setLeaseAuthority(
                    (_, _) -> CompletableFuture.failedFuture(new IOException("no quorum")));
            assertThat(
                            leaseAuthorityOfAlpha(livenessPort.port())
                                    .renew(ALPHA, INCARNATION)
                                    .toCompletableFuture())
                    .failsWithin(Duration.ofSeconds(20));
        }
    }

    /**
     * The local journal can stop responding while the peers' journals still work, for example if
     * this node loses its link to the Raft leader. The peer replies FENCED so that the test can
     * tell who replied.
     */
    @Test
    void fallsBackToPeersWhenLocalJournalStopsResponding() throws Exception {
        try (var livenessPort = openLivenessPort(BRAVO, 0)) {
            livenessPort.setLeaseAuthority(
                    (_, _) -> CompletableFuture.completedFuture(Verdict.FENCED));
            var authority = leaseAuthorityOfAlpha(livenessPort.port());
            authority.setLocalAuthority(
                    (_, _) -> CompletableFuture.completedFuture(Verdict.GRANTED));
            awaitVerdict(authority);

            authority.setLocalAuthority((_, _) -> new CompletableFuture<>());
            await().atMost(20, TimeUnit.SECONDS)
                    .ignoreExceptions()
                    .until(
                            () ->
                                    authority
                                            .renew(ALPHA, INCARNATION)
                                            .toCompletableFuture()
                                            .get(1, TimeUnit.SECONDS),
                            Verdict.FENCED::equals);
        }
    }

    @Test
    void stopsUsingPeersOnceLocalJournalResponds() throws Exception {
        try (var livenessPort = openLivenessPort(BRAVO, 0)) {
            livenessPort.setLeaseAuthority(
                    (_, _) -> CompletableFuture.completedFuture(Verdict.FENCED));
            var authority = leaseAuthorityOfAlpha(livenessPort.port());
            var localReply = new CompletableFuture<Verdict>();
            authority.setLocalAuthority((_, _) -> localReply);
            assertThat(awaitVerdict(authority)).isEqualTo(Verdict.FENCED);

            localReply.complete(Verdict.GRANTED);
            assertThat(awaitVerdict(authority)).isEqualTo(Verdict.GRANTED);
            livenessPort.close();
            assertThat(awaitVerdict(authority)).isEqualTo(Verdict.GRANTED);
        }
    }
}
