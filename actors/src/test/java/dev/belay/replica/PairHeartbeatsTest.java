package dev.belay.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.SelfDowned;
import dev.belay.cluster.lease.LeaseAuthority;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.decision.replica.ReplicaState.ActivePair;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Tests the heartbeats between a VM's primary and secondary replicas. The first replica to report
 * its peer as lost continues alone. A replica can also extend the deadline until which its peer may
 * run.
 *
 * <p>In {@code ActivePair}, true means that the local replica is the primary. In {@code
 * StartMonitoring}, true allows extra time for the first heartbeat. In {@code Heartbeat}, true
 * acknowledges the peer's heartbeats.
 */
class PairHeartbeatsTest {
    private static final ActorTestKit KIT = ActorTestKit.create();
    private static final ReplicaId LOCAL = replicaId(7, "alpha");
    private static final ReplicaId PEER = replicaId(8, "beta");
    private static final Duration LEASE_DURATION = Duration.ofSeconds(3);
    private static final LeaseRenewer LEASE_RENEWER =
            new LeaseRenewer(
                    LOCAL.server(),
                    (_, _) -> CompletableFuture.completedFuture(LeaseAuthority.Verdict.GRANTED),
                    System::nanoTime,
                    LEASE_DURATION,
                    LEASE_DURATION,
                    (_, _) -> {});

    /** Each of these four lists records the senders of one kind of message. */
    private final List<ReplicaId> heartbeatsWithoutAck = new CopyOnWriteArrayList<>();

    private final List<ReplicaId> heartbeatsWithAck = new CopyOnWriteArrayList<>();

    private final List<ReplicaId> extensionRequests = new CopyOnWriteArrayList<>();
    private final List<ReplicaId> restartNotices = new CopyOnWriteArrayList<>();
    private final List<PairHeartbeats.DeadlineExtensionGranted> extensionGrants =
            new CopyOnWriteArrayList<>();
    private final FakePairOperations operations = new FakePairOperations();
    private final List<ReplicaEvent> peerLostEvents = new CopyOnWriteArrayList<>();
    private final AtomicBoolean callbackRan = new AtomicBoolean();

    @BeforeAll
    static void setUp() {
        LEASE_RENEWER.setIncarnation(LOCAL.incarnation());
    }

    @AfterAll
    static void tearDown() {
        LEASE_RENEWER.close();
        KIT.shutdownTestKit();
    }

    private static ReplicaId replicaId(long epoch, String server) {
        return new ReplicaId(
                new VmName("web"), new Epoch(epoch), new ServerName(server), new Incarnation(1));
    }

    private ActorRef<PairHeartbeats.Message> spawnActor(Duration timeout) {
        return KIT.spawn(
                PairHeartbeats.create(
                        timeout,
                        LEASE_RENEWER,
                        operations,
                        (_, message) -> recordSent(message),
                        peerLostEvents::add));
    }

    private void recordSent(PairHeartbeats.Message message) {
        switch (message) {
            case PairHeartbeats.Heartbeat(var from, _, var acknowledgesPeer) ->
                    (acknowledgesPeer ? heartbeatsWithAck : heartbeatsWithoutAck).add(from);
            case PairHeartbeats.DeadlineExtensionRequest(var from, _, _) ->
                    extensionRequests.add(from);
            case PairHeartbeats.PeerRestarting(var from, _) -> restartNotices.add(from);
            case PairHeartbeats.DeadlineExtensionGranted grant -> extensionGrants.add(grant);
            default -> throw new AssertionError("Unexpected outgoing message: " + message);
        }
    }

    @Test
    void ignoresExtensionRequestForOtherServerIncarnation() {
        var actor = spawnActor(Duration.ofSeconds(30));
        operations.vouchesForPeers = true;
        var otherIncarnation =
                new ReplicaId(LOCAL.vm(), LOCAL.epoch(), LOCAL.server(), new Incarnation(2));
        actor.tell(new PairHeartbeats.DeadlineExtensionRequest(PEER, otherIncarnation, 4));
        actor.tell(new PairHeartbeats.DeadlineExtensionRequest(PEER, LOCAL, 5));
        await().atMost(Duration.ofSeconds(60)).until(() -> !extensionGrants.isEmpty());
        assertThat(extensionGrants)
                .containsExactly(new PairHeartbeats.DeadlineExtensionGranted(LOCAL, PEER, 5));
    }

    @Test
    void ignoresExtensionRequestWhenExtensionsAreDisabled() {
        var actor = spawnActor(Duration.ofSeconds(30));
        actor.tell(new PairHeartbeats.DeadlineExtensionRequest(PEER, LOCAL, 5));
        actor.tell(new PairHeartbeats.DeadlineExtensionGranted(PEER, LOCAL, 5));
        await().atMost(Duration.ofSeconds(60)).until(() -> !operations.extendedDeadlines.isEmpty());
        assertThat(extensionGrants).isEmpty();
    }

    /** A delayed reply must not lengthen the extension (safety rules 8, 14). */
    @Test
    void peerExtendsDeadlineToRequestTimePlusLeaseDuration() {
        var actor = spawnActor(Duration.ofSeconds(30));
        var otherIncarnation =
                new ReplicaId(LOCAL.vm(), LOCAL.epoch(), LOCAL.server(), new Incarnation(2));
        actor.tell(new PairHeartbeats.DeadlineExtensionGranted(PEER, otherIncarnation, 4));
        actor.tell(new PairHeartbeats.DeadlineExtensionGranted(PEER, LOCAL, 5));
        await().atMost(Duration.ofSeconds(60)).until(() -> !operations.extendedDeadlines.isEmpty());
        assertThat(operations.extendedDeadlines)
                .isEqualTo(Map.of(LOCAL, 5 + LEASE_DURATION.toNanos()));
    }

    /** Nodes can be slow to connect just after the link between them has recovered. */
    @Test
    void allowsExtraTimeForFirstHeartbeat() {
        var actor = spawnActor(Duration.ofMillis(300));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithoutAck.size() > 20);
        assertThat(peerLostEvents).isEmpty();
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !peerLostEvents.isEmpty());
        assertThat(heartbeatsWithAck).contains(LOCAL);
    }

    /**
     * The peer may have taken over while the local node was down. The local replica must then block
     * its network output promptly.
     */
    @Test
    void allowsNoExtraTimeAfterLocalNodeRestart() {
        var actor = spawnActor(Duration.ofMillis(300));
        var newlySynced = replicaId(9, "alpha");
        actor.tell(
                new PairHeartbeats.StartMonitoring(
                        new ActivePair(newlySynced, replicaId(10, "beta"), true), true));
        // Give the new pair a head start. It would time out first if both pairs had the same
        // timeout.
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithoutAck.size() > 2);
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), false));
        await().atMost(Duration.ofSeconds(30)).until(() -> !peerLostEvents.isEmpty());
        assertThat(peerLostEvents).extracting(ReplicaEvent::replicaId).containsExactly(LOCAL);
    }

    @Test
    void heartbeatsFromAFaultyDiskAreRarerThanTheTimeout() {
        operations.claimsOnFaultyDisk = true;
        var ticksAtHeartbeats = new CopyOnWriteArrayList<Integer>();
        var actor =
                KIT.spawn(
                        PairHeartbeats.create(
                                Duration.ofMillis(60),
                                LEASE_RENEWER,
                                operations,
                                (_, message) -> {
                                    if (message instanceof PairHeartbeats.Heartbeat) {
                                        ticksAtHeartbeats.add(operations.claimChecks.get());
                                    }
                                },
                                peerLostEvents::add));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), true));

        await().atMost(Duration.ofSeconds(30)).until(() -> ticksAtHeartbeats.size() > 2);

        // Each tick without a heartbeat checks the claim. A secondary's timeout is seven ticks.
        assertThat(ticksAtHeartbeats.get(2) - ticksAtHeartbeats.get(1)).isGreaterThan(2 * 7);
    }

    /** When a partition heals, both node processes may restart at slightly different times. */
    @Test
    void restartingPeerGetsExtraTime() {
        var actor = spawnActor(Duration.ofMillis(300));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), false));
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        actor.tell(new PairHeartbeats.PeerRestarting(PEER, LOCAL));
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithoutAck.size() > 20);
        assertThat(peerLostEvents).isEmpty();
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !peerLostEvents.isEmpty());
    }

    /**
     * A new secondary normally waits indefinitely for a heartbeat. Once the primary's node
     * announces a restart, the secondary needs a timeout, because that node might never return.
     */
    @Test
    void secondaryEventuallyReportsRestartingPeerAsLost() {
        var actor = spawnActor(Duration.ofMillis(60));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, false), true));
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        actor.tell(new PairHeartbeats.PeerRestarting(PEER, LOCAL));
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithoutAck.contains(LOCAL));
        await().atMost(Duration.ofSeconds(30)).until(() -> !peerLostEvents.isEmpty());
    }

    @Test
    void ignoresRestartNoticeFromAnotherPair() {
        var actor = spawnActor(Duration.ofMillis(300));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), false));
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        actor.tell(new PairHeartbeats.PeerRestarting(replicaId(5, "beta"), LOCAL));
        await().atMost(Duration.ofSeconds(30)).until(() -> !peerLostEvents.isEmpty());
        // Accepting the notice would extend the timeout enough for more than 80 heartbeats. A lower
        // limit would be unreliable, because a scheduling stall causes a burst of heartbeats.
        assertThat(heartbeatsWithoutAck.size()).isLessThan(80);
    }

    @Test
    void downedNodeAnnouncesRestartAndStopsHeartbeats() {
        var actor = spawnActor(Duration.ofMillis(60));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), true));
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        await().atMost(Duration.ofSeconds(30))
                .until(() -> {
                    // Publish repeatedly, because the subscription is set up shortly after the
                    // actor starts.
                    Adapter.toClassic(KIT.system()).eventStream().publish(new SelfDowned());
                    return restartNotices.contains(LOCAL);
                });
        int heartbeatsBefore = heartbeatsWithAck.size();
        int eventsBefore = peerLostEvents.size();
        // Let time pass by waiting for a second pair to time out. Register that pair repeatedly,
        // because a late SelfDowned event may remove it.
        var otherPair = new ActivePair(replicaId(9, "alpha"), replicaId(10, "beta"), true);
        await().atMost(Duration.ofSeconds(30))
                .until(() -> {
                    actor.tell(new PairHeartbeats.StartMonitoring(otherPair, true));
                    return peerLostEvents.size() > eventsBefore;
                });
        assertThat(heartbeatsWithAck).hasSize(heartbeatsBefore);
        assertThat(restartNotices).containsOnlyOnce(LOCAL);
    }

    @Test
    void primaryTimesOutWaitingForFirstHeartbeat() {
        spawnActor(Duration.ofMillis(30))
                .tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !peerLostEvents.isEmpty());
    }

    @Test
    void runsCallbackOnceHeartbeatsFlowInBothDirections() {
        var actor = spawnActor(Duration.ofSeconds(30));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, false), true));
        actor.tell(new PairHeartbeats.RunWhenConnected(LOCAL, PEER, () -> callbackRan.set(true)));
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, false));
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithAck.contains(LOCAL));
        assertThat(callbackRan).isFalse();
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        await().atMost(Duration.ofSeconds(30)).untilTrue(callbackRan);
    }

    @Test
    void runsCallbackImmediatelyWhenAlreadyConnected() {
        var actor = spawnActor(Duration.ofSeconds(30));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, false), true));
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        actor.tell(new PairHeartbeats.RunWhenConnected(LOCAL, PEER, () -> callbackRan.set(true)));
        await().atMost(Duration.ofSeconds(30)).untilTrue(callbackRan);
    }

    @Test
    void primarySendsFirstAndReportsPeerLossOnce() {
        var actor = spawnActor(Duration.ofMillis(300));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !heartbeatsWithoutAck.isEmpty());
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !peerLostEvents.isEmpty());
        int heartbeatsBefore = heartbeatsWithAck.size();
        await().atMost(Duration.ofSeconds(30))
                .until(() -> heartbeatsWithAck.size() > heartbeatsBefore + 20);
        assertThat(peerLostEvents)
                .singleElement()
                .isInstanceOfSatisfying(
                        ReplicaEvent.PeerLost.class,
                        event -> {
                            assertThat(event.replicaId()).isEqualTo(LOCAL);
                            assertThat(event.peer()).isEqualTo(PEER);
                        });
    }

    @Test
    void secondarySendsNothingUntilFirstHeartbeatArrives() {
        var actor = spawnActor(Duration.ofMillis(300));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, false), true));
        // Let time pass by counting the heartbeats of a second pair.
        var otherReplica = replicaId(9, "alpha");
        actor.tell(
                new PairHeartbeats.StartMonitoring(
                        new ActivePair(otherReplica, replicaId(10, "beta"), true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithoutAck.size() > 20);
        assertThat(heartbeatsWithoutAck).doesNotContain(LOCAL);
        assertThat(peerLostEvents).noneMatch(event -> event.replicaId().equals(LOCAL));
        actor.tell(new PairHeartbeats.Heartbeat(PEER, LOCAL, false));
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithAck.contains(LOCAL));
    }

    /**
     * If both replicas are alive but lose contact, the primary should be the replica that
     * continues.
     */
    @Test
    void primaryHasShorterTimeoutThanSecondary() {
        var actor = spawnActor(Duration.ofMillis(300));
        var asPrimary = new ActivePair(LOCAL, PEER, true);
        var asSecondary = new ActivePair(replicaId(9, "alpha"), replicaId(10, "beta"), false);
        for (var pair : List.of(asPrimary, asSecondary)) {
            actor.tell(new PairHeartbeats.StartMonitoring(pair, false));
            actor.tell(new PairHeartbeats.Heartbeat(pair.peer(), pair.local(), true));
        }
        await().atMost(Duration.ofSeconds(30)).until(() -> peerLostEvents.size() == 2);
        assertThat(peerLostEvents)
                .containsExactlyInAnyOrder(
                        new ReplicaEvent.PeerLost(
                                asPrimary.local(), asPrimary.peer(), "no heartbeat for 300 ms"),
                        new ReplicaEvent.PeerLost(
                                asSecondary.local(),
                                asSecondary.peer(),
                                "no heartbeat for 350 ms"));
    }

    /**
     * A server that gets no replies from the quorum may be able to send but not receive. It would
     * then time out long before its healthy peer. It therefore delays its report, so that the peer
     * reports first and continues.
     */
    @Test
    void replicaWithoutQuorumReportsLossLaterThanItsPeer() {
        var timeout = Duration.ofSeconds(1);
        var renewalRequests = new AtomicInteger();
        try (var renewerWithoutQuorum =
                new LeaseRenewer(
                        LOCAL.server(),
                        (_, _) -> {
                            renewalRequests.incrementAndGet();
                            return new CompletableFuture<>();
                        },
                        System::nanoTime,
                        LEASE_DURATION,
                        LEASE_DURATION,
                        (_, _) -> {})) {
            renewerWithoutQuorum.setIncarnation(LOCAL.incarnation());
            KIT.spawn(
                            PairHeartbeats.create(
                                    timeout,
                                    renewerWithoutQuorum,
                                    operations,
                                    (_, _) -> {},
                                    peerLostEvents::add))
                    .tell(
                            new PairHeartbeats.StartMonitoring(
                                    new ActivePair(LOCAL, PEER, true), false));
            await().atMost(Duration.ofSeconds(30))
                    .until(() -> renewalRequests.get() > 1 || !peerLostEvents.isEmpty());

            spawnActor(Duration.ofMillis(60))
                    .tell(
                            new PairHeartbeats.StartMonitoring(
                                    new ActivePair(PEER, LOCAL, true), false));

            await().atMost(Duration.ofSeconds(30)).until(() -> peerLostEvents.size() == 2);
            assertThat(peerLostEvents)
                    .extracting(ReplicaEvent::replicaId)
                    .containsExactly(PEER, LOCAL);
        }
    }

    @Test
    void stopsHeartbeatsWhenMonitoringStops() {
        var actor = spawnActor(Duration.ofMillis(60));
        actor.tell(new PairHeartbeats.StartMonitoring(new ActivePair(LOCAL, PEER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithoutAck.contains(LOCAL));
        actor.tell(new PairHeartbeats.StopMonitoring(LOCAL));
        var otherReplica = replicaId(9, "alpha");
        actor.tell(
                new PairHeartbeats.StartMonitoring(
                        new ActivePair(otherReplica, replicaId(10, "beta"), true), true));
        await().atMost(Duration.ofSeconds(30))
                .until(() ->
                        peerLostEvents.stream()
                                .anyMatch(event -> event.replicaId().equals(otherReplica)));
        heartbeatsWithoutAck.clear();
        await().atMost(Duration.ofSeconds(30)).until(() -> heartbeatsWithoutAck.size() > 10);
        assertThat(heartbeatsWithoutAck).doesNotContain(LOCAL);
    }
}
