package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.LeaseAuthority.Verdict;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.server.Presence.ConnectResult;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Lifelines over real sockets on loopback addresses, each standing for a server. */
class LifelineTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final Incarnation SEVEN = new Incarnation(7);

    record Look(ConnectResult node, ConnectResult replicas) {}

    private final ConcurrentLinkedQueue<Look> looks = new ConcurrentLinkedQueue<>();

    private volatile Optional<Long> removed = Optional.empty();

    private static Lifeline open(ServerName name, int port) throws IOException {
        return Lifeline.open(
                "127.0.0.1",
                port,
                () -> new Lifeline.Here(name, "run", SEVEN, 2500),
                new DisarmCountdown());
    }

    /** The kernel gives whoever connects, or wants any port, only higher ones. */
    private static int freePort() {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(15_000, 32_000);
            try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                return port;
            } catch (IOException _) {
                // Somebody has it.
            }
        }
    }

    private Runnable watch(int clusterPort, int nodePort, int replicaPort) {
        return LifelineWatch.start(
                new Node(ALPHA, Role.SERVER, "127.0.0.1", clusterPort, true, ""),
                new Lifeline.Ports(nodePort, replicaPort),
                () -> removed,
                (node, replicas, _) -> looks.add(new Look(node, replicas)));
    }

    private void awaitLook(Look wanted) {
        looks.clear();
        await().atMost(20, TimeUnit.SECONDS).until(() -> looks.contains(wanted));
    }

    private void assertSilent(int clusterPort, int nodePort, int replicaPort) {
        var stop = watch(clusterPort, nodePort, replicaPort);
        try {
            awaitLook(new Look(ConnectResult.SILENT, ConnectResult.SILENT));
            assertThat(looks).containsOnly(new Look(ConnectResult.SILENT, ConnectResult.SILENT));
        } finally {
            stop.run();
        }
    }

    @Test
    void aNodeRemembersTheNextVersionBeforeItSaysSo() throws IOException {
        int port = freePort();
        var directory =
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
        var remembered = new AtomicInteger();
        try (var alpha = open(ALPHA, port)) {
            alpha.onRise(remembered::set);

            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            RememberedVersion.notBy(directory, port, ClusterVersion.NEWEST)
                                    .isEmpty());
            assertThat(remembered).hasValue(ClusterVersion.NEWEST);
            // A node of the last release asks for its own newest version.
            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            RememberedVersion.notBy(directory, port, ClusterVersion.OLDEST)
                                    .isEmpty());
            assertThat(remembered).hasValue(ClusterVersion.OLDEST);
            assertThat(RememberedVersion.notBy(directory, port, ClusterVersion.NEWEST + 1))
                    .containsExactly(ALPHA);
            alpha.onRise(_ -> {
                throw new IllegalStateException("the disk is full");
            });
            assertThat(RememberedVersion.notBy(directory, port, ClusterVersion.NEWEST))
                    .containsExactly(ALPHA);
        }
        assertThat(RememberedVersion.notBy(directory, port, ClusterVersion.NEWEST))
                .containsExactly(ALPHA);
    }

    @Test
    void aLiveNodeAnswersAndADeadOneIsRefused() throws IOException {
        int port = freePort();
        int dead = freePort();
        var stop = watch(dead, port, dead);
        try {
            awaitLook(new Look(ConnectResult.REFUSED, ConnectResult.REFUSED));
            try (var _ = open(ALPHA, port)) {
                awaitLook(new Look(ConnectResult.ANSWERED, ConnectResult.SILENT));
            }
        } finally {
            stop.run();
        }
    }

    @Test
    void leashesThatAcceptShowThatReplicasMayLive() throws IOException {
        int dead = freePort();
        try (var leashes = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            var stop = watch(dead, dead, leashes.getLocalPort());
            try {
                awaitLook(new Look(ConnectResult.REFUSED, ConnectResult.ANSWERED));
            } finally {
                stop.run();
            }
        }
    }

    @Test
    void aProcessThatAcceptsByItsKernelButDoesNotAnswerIsSilent() throws IOException {
        try (var hung = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            assertSilent(hung.getLocalPort(), hung.getLocalPort(), freePort());
        }
    }

    @Test
    void aRefusedLifelineBesideALiveClusterPortIsNoDeath() throws IOException {
        int dead = freePort();
        try (var cluster = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            assertSilent(cluster.getLocalPort(), dead, dead);
        }
    }

    @Test
    void anotherNodeAtTheAddressDoesNotCount() throws IOException {
        int port = freePort();
        try (var _ = open(BRAVO, port)) {
            assertSilent(port, port, port);
        }
    }

    @Test
    void garbageIsRefusedAndHoldsUpNobody() throws IOException {
        try (var lifeline = open(ALPHA, 0);
                var garbage = new Socket("127.0.0.1", lifeline.port());
                var asking = new Socket("127.0.0.1", lifeline.port())) {
            garbage.getOutputStream().write("x".repeat(5000).getBytes(Lifeline.ASCII));
            asking.getOutputStream().write("what\nbelay/1 look\n".getBytes(Lifeline.ASCII));
            var in = Lifeline.reader(asking);
            assertThat(Lifeline.readLine(in)).startsWith("belay/1 refused ");
            assertThat(Lifeline.readLine(in)).isEqualTo("belay/1 here alpha run 7 2500");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "belay/1 endpoint, endpoint GUARDED",
        "belay/1 leaving, leaving NO",
        "belay/1 report, report UNKNOWN",
        "belay/1 remember 2, remember 2",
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
    void startingNodeRepliesWithDefaultsAndRefusesMalformedRequests(String request, String reply)
            throws IOException {
        try (var lifeline = open(ALPHA, 0);
                var client = new Socket("127.0.0.1", lifeline.port())) {
            client.getOutputStream().write((request + "\n").getBytes(Lifeline.ASCII));
            assertThat(Lifeline.readLine(Lifeline.reader(client))).startsWith("belay/1 " + reply);
        }
    }

    /** Its connections to the cluster may take minutes to notice that a partition is over. */
    @Test
    void whoeverWasRemovedFromTheClusterIsToldWhichMemberItWas() throws IOException {
        int dead = freePort();
        var told = new ConcurrentLinkedQueue<Long>();
        try (var lifeline = open(ALPHA, 0)) {
            lifeline.onRemoved(told::add);
            var stop = watch(dead, lifeline.port(), dead);
            try {
                awaitLook(new Look(ConnectResult.ANSWERED, ConnectResult.SILENT));
                assertThat(told).isEmpty();
                removed = Optional.of(Long.MIN_VALUE);
                await().atMost(20, TimeUnit.SECONDS).until(() -> told.contains(Long.MIN_VALUE));
                awaitLook(new Look(ConnectResult.ANSWERED, ConnectResult.SILENT));
                removed = Optional.empty();
                awaitLook(new Look(ConnectResult.ANSWERED, ConnectResult.SILENT));
            } finally {
                stop.run();
            }
        }
    }

    private static LeasesByOthers leasesOfAlpha(int port) {
        return new LeasesByOthers(
                new NodeDirectory(
                        ALPHA,
                        List.of(
                                new Node(ALPHA, Role.SERVER, "127.0.0.2", 1, true, ""),
                                new Node(BRAVO, Role.SERVER, "127.0.0.1", 1, true, ""))),
                port);
    }

    /** The first one: who is asked may be late, and then nobody has answered. */
    private static Verdict verdict(LeasesByOthers leases) {
        return await().atMost(60, TimeUnit.SECONDS)
                .pollDelay(Duration.ZERO)
                .ignoreExceptions()
                .until(
                        () ->
                                leases.renew(ALPHA, SEVEN)
                                        .toCompletableFuture()
                                        .get(20, TimeUnit.SECONDS),
                        Objects::nonNull);
    }

    @Test
    void anotherNodesJournalRenewsTheLeaseBeforeOurOwnIsUp() throws Exception {
        try (var lifeline = open(BRAVO, 0)) {
            var leases = leasesOfAlpha(lifeline.port());
            assertThat(leases.renew(ALPHA, SEVEN).toCompletableFuture())
                    .as("its journal is not up either")
                    .failsWithin(Duration.ofSeconds(20));

            lifeline.grantBy((server, incarnation) ->
                    CompletableFuture.completedFuture(
                            server.equals(ALPHA) && incarnation.equals(SEVEN)
                                    ? Verdict.GRANTED
                                    : Verdict.UNKNOWN));
            assertThat(verdict(leases)).isEqualTo(Verdict.GRANTED);

            lifeline.grantBy((_, _) -> CompletableFuture.completedFuture(Verdict.FENCED));
            assertThat(verdict(leases)).isEqualTo(Verdict.FENCED);
        }
    }

    @Test
    void withoutAQuorumNothingIsGranted() throws IOException {
        try (var lifeline = open(BRAVO, 0)) {
            lifeline.grantBy(
                    (_, _) -> CompletableFuture.failedFuture(new IOException("no quorum")));
            assertThat(leasesOfAlpha(lifeline.port()).renew(ALPHA, SEVEN).toCompletableFuture())
                    .failsWithin(Duration.ofSeconds(20));
        }
    }

    /** The wire to the journal's leader was cut, say, and somebody else hears both. */
    @Test
    void othersAreAskedAgainWhenOurOwnJournalFallsSilent() throws Exception {
        try (var lifeline = open(BRAVO, 0)) {
            lifeline.grantBy((_, _) -> CompletableFuture.completedFuture(Verdict.FENCED));
            var leases = leasesOfAlpha(lifeline.port());
            leases.journalIs((_, _) -> CompletableFuture.completedFuture(Verdict.GRANTED));
            verdict(leases);

            leases.journalIs((_, _) -> new CompletableFuture<>());
            await().atMost(20, TimeUnit.SECONDS)
                    .ignoreExceptions()
                    .until(
                            () ->
                                    leases.renew(ALPHA, SEVEN)
                                            .toCompletableFuture()
                                            .get(1, TimeUnit.SECONDS),
                            Verdict.FENCED::equals);
        }
    }

    @Test
    void onceOurOwnJournalHasAnsweredNobodyElseIsAsked() throws Exception {
        try (var lifeline = open(BRAVO, 0)) {
            lifeline.grantBy((_, _) -> CompletableFuture.completedFuture(Verdict.FENCED));
            var leases = leasesOfAlpha(lifeline.port());
            var own = new CompletableFuture<Verdict>();
            leases.journalIs((_, _) -> own);
            assertThat(verdict(leases)).isEqualTo(Verdict.FENCED);

            own.complete(Verdict.GRANTED);
            assertThat(verdict(leases)).isEqualTo(Verdict.GRANTED);
            lifeline.close();
            assertThat(verdict(leases)).isEqualTo(Verdict.GRANTED);
        }
    }
}
