package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.cluster.liveness.ServerFailureDetector;
import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.entity.Reply;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.persistence.testkit.ProcessingSuccess;
import org.apache.pekko.persistence.testkit.WriteEvents;
import org.apache.pekko.persistence.testkit.javadsl.EventSourcedBehaviorTestKit;
import org.apache.pekko.persistence.testkit.javadsl.PersistenceTestKit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the event-sourced actor (entity) that tracks one server: which events it persists and which
 * actions it dispatches. A lost server is fenced, either by waiting for its lease to expire or by
 * powering it off.
 */
class ServerEntityTest {
    private static final Incarnation INCARNATION_1 = new Incarnation(1);
    private static final LeaseTerms DEFAULT_LEASE_TERMS =
            new LeaseTerms(Duration.ofMillis(250), Duration.ofMillis(50), Duration.ofMillis(50));
    private static final VmName WEB = new VmName("web");

    /** Uses manual time, so timers fire only when a test advances the clock. */
    private static final ActorTestKit KIT =
            ActorTestKit.create(
                    ConfigFactory.parseString("pekko.loglevel = WARNING")
                            .withFallback(ManualTime.config())
                            .withFallback(EventSourcedBehaviorTestKit.config()));

    private static final AtomicInteger ENTITY_COUNTER = new AtomicInteger();

    private ServerName serverName = new ServerName("server-" + ENTITY_COUNTER.incrementAndGet());
    private final TestProbe<ServerAction> actionProbe = KIT.createTestProbe();
    private final CompletableFuture<FenceAgent.Result> powerOffResult = new CompletableFuture<>();
    private final List<String> admissionRefusals = new CopyOnWriteArrayList<>();
    private boolean hasFenceAgent;
    private boolean isServerReachable;
    private boolean isServerRemoved;
    private LeaseTerms leaseTerms = DEFAULT_LEASE_TERMS;
    private EventSourcedBehaviorTestKit<ServerEntity.Message, ServerEvent, ServerState>
            serverEntity;

    private final class FakeEnvironment implements ServerEntityEnvironment {
        private final ActorRef<ServerAction> probe;

        FakeEnvironment(ActorRef<ServerAction> probe) {
            this.probe = probe;
        }

        @Override
        public long lastSequenceNr(String persistenceId) {
            return 0;
        }

        @Override
        public String address(ServerName server) {
            return "10.0.0.1";
        }

        @Override
        public Duration longestLeaseExpiryWait() {
            throw new AssertionError("the wait must use the lease terms in the journal");
        }

        @Override
        public CompletionStage<LeaseTerms> proposeLeaseTerms(
                LeaseTerms proposed, boolean allowChange) {
            return CompletableFuture.completedFuture(leaseTerms);
        }

        @Override
        public void refuseAdmission(ServerName server, String reason) {
            admissionRefusals.add(reason);
        }

        @Override
        public Duration quarantineCoolDown() {
            return Duration.ofSeconds(2);
        }

        @Override
        public boolean isFailoverEnabled() {
            return true;
        }

        @Override
        public boolean isFencingFutile(ServerName server) {
            return false;
        }

        @Override
        public ClusterShutdown clusterShutdown() {
            return ClusterShutdown.NONE;
        }

        @Override
        public boolean needsPowerOff(ServerName server) {
            return false;
        }

        @Override
        public Optional<Duration> silenceBeforeFencing() {
            return Optional.empty();
        }

        @Override
        public boolean isReachable(ServerName server) {
            return isServerReachable;
        }

        @Override
        public boolean isRemoved(ServerName server) {
            return isServerRemoved;
        }

        @Override
        public FenceAgent fenceAgent() {
            return new FenceAgent() {
                @Override
                public boolean isConfiguredFor(ServerName server) {
                    return hasFenceAgent;
                }

                @Override
                public CompletableFuture<Result> powerOff(ServerName server) {
                    return powerOffResult;
                }
            };
        }

        @Override
        public void subscribe(
                ServerName server, ActorRef<ServerFailureDetector.Notification> listener) {}

        @Override
        public void dispatch(ServerAction action) {
            probe.tell(action);
        }
    }

    @BeforeEach
    void spawnAdmittedServerWithVm() {
        serverEntity =
                EventSourcedBehaviorTestKit.create(
                        KIT.system(),
                        ServerEntity.create(serverName, new FakeEnvironment(actionProbe.ref())),
                        EventSourcedBehaviorTestKit.disabledSerializationSettings());
        serverEntity.runCommand(
                new ServerEntity.Join(
                        new ServerInput.Join(
                                "boot-a",
                                4096,
                                Incarnation.NONE,
                                true,
                                leaseTerms,
                                Optional.empty()),
                        "10.0.0.1",
                        false));
        actionProbe.expectMessage(
                new ServerAction.NotifyAdmitted(
                        new ServerState.Server(
                                serverName,
                                INCARNATION_1,
                                "boot-a",
                                4096,
                                Optional.of(leaseTerms))));
        serverEntity.runCommand(
                new ServerEntity.DeliverInput(new ServerInput.Reserve(WEB, new Epoch(1), 256)));
        actionProbe.expectMessage(
                new ServerAction.NotifyVm(
                        WEB, new VmInput.Reserved(serverName, INCARNATION_1, new Epoch(1))));
    }

    /** Spawns the entity of a server whose lease does not expire during the test. */
    private void spawnWithLongLease() {
        serverName = new ServerName("server-" + ENTITY_COUNTER.incrementAndGet());
        leaseTerms =
                new LeaseTerms(
                        Duration.ofMinutes(5),
                        DEFAULT_LEASE_TERMS.renewalInterval(),
                        DEFAULT_LEASE_TERMS.margin());
        spawnAdmittedServerWithVm();
    }

    @AfterAll
    static void shutDownTestKit() {
        KIT.shutdownTestKit();
    }

    private void advanceTime(Duration duration) {
        serverEntity.getState(); // Wait until the entity has processed all earlier messages.
        ManualTime.get(KIT.system()).timePasses(duration);
    }

    @Test
    void persistsFencingBeforeNotifyingVms() {
        var result = serverEntity.runCommand(serverLostMessage());

        assertThat(result.event()).isInstanceOf(ServerEvent.FencingBegan.class);
        actionProbe.expectMessage(
                new ServerAction.NotifyVm(
                        WEB, new VmInput.ServerLost(serverName, INCARNATION_1, List.of())));
        advanceTime(DEFAULT_LEASE_TERMS.expiryWait());
        assertThat(actionProbe.receiveMessage())
                .isInstanceOfSatisfying(
                        ServerAction.NotifyVm.class,
                        action ->
                                assertThat(action.notification())
                                        .isInstanceOf(VmInput.FenceProved.class));
    }

    @Test
    void removedServerThatVmWaitsForIsFencedWithoutPowerOff() {
        var query =
                new ServerEntity.DeliverInput(
                        new ServerInput.QueryIncarnationStatus(WEB, INCARNATION_1));
        hasFenceAgent = true;
        powerOffResult.complete(new FenceAgent.Result(true, "powered off"));
        assertThat(serverEntity.runCommand(query).hasNoEvents()).isTrue();
        isServerRemoved = true;

        assertThat(serverEntity.runCommand(query).events())
                .first()
                .isInstanceOf(ServerEvent.FencingBegan.class);

        assertThat(actionProbe.expectMessageClass(ServerAction.NotifyVm.class).notification())
                .isInstanceOf(VmInput.ServerLost.class);
        assertThat(serverEntity.getState()).isInstanceOf(ServerState.Fencing.class);
        advanceTime(DEFAULT_LEASE_TERMS.expiryWait());
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> serverEntity.getState() instanceof ServerState.Fenced);
        assertThat(((ServerState.Fenced) serverEntity.getState()).proof().kind())
                .isEqualTo(FencingProof.Kind.LEASE);
    }

    @Test
    void waitsForLeaseExpiryAgainAfterEntityRestart() {
        serverEntity.runCommand(serverLostMessage());
        actionProbe.expectMessage(
                new ServerAction.NotifyVm(
                        WEB, new VmInput.ServerLost(serverName, INCARNATION_1, List.of())));

        serverEntity.restart();

        actionProbe.expectMessage(
                new ServerAction.NotifyVm(
                        WEB, new VmInput.ServerLost(serverName, INCARNATION_1, List.of())));
        advanceTime(DEFAULT_LEASE_TERMS.expiryWait());
        assertThat(actionProbe.receiveMessage())
                .isInstanceOfSatisfying(
                        ServerAction.NotifyVm.class,
                        action ->
                                assertThat(action.notification())
                                        .isInstanceOf(VmInput.FenceProved.class));
    }

    @Test
    void cancelsPendingPowerOffWhenServerRejoins() {
        hasFenceAgent = true;
        spawnWithLongLease();
        serverEntity.runCommand(serverLostMessage());
        assertThat(powerOffResult).isNotDone();

        serverEntity.runCommand(
                new ServerEntity.Join(
                        new ServerInput.Join(
                                "boot-b", 4096, INCARNATION_1, true, leaseTerms, Optional.empty()),
                        "10.0.0.1",
                        false));

        assertThat(powerOffResult).isCancelled();
        assertThat(serverEntity.getState())
                .isInstanceOfSatisfying(
                        ServerState.Live.class,
                        live ->
                                assertThat(live.server().incarnation())
                                        .isEqualTo(new Incarnation(2)));
    }

    @Test
    void refusesServerWithDifferentLeaseTerms() {
        var longerTerms =
                new LeaseTerms(
                        Duration.ofSeconds(5),
                        DEFAULT_LEASE_TERMS.renewalInterval(),
                        DEFAULT_LEASE_TERMS.margin());

        var result =
                serverEntity.runCommand(
                        new ServerEntity.Join(
                                new ServerInput.Join(
                                        "boot-b",
                                        4096,
                                        INCARNATION_1,
                                        true,
                                        longerTerms,
                                        Optional.empty()),
                                "10.0.0.1",
                                false));

        assertThat(result.hasNoEvents()).isTrue();
        assertThat(admissionRefusals)
                .singleElement()
                .asString()
                .contains("duration = 5000 ms", "duration = 250 ms", "configuration file");
    }

    @Test
    void cancelsPendingPowerOffWhenEntityStops() {
        hasFenceAgent = true;
        spawnWithLongLease();
        serverEntity.runCommand(serverLostMessage());
        assertThat(powerOffResult).isNotDone();

        serverEntity.restart();

        assertThat(powerOffResult).isCancelled();
    }

    @Test
    void ignoresLossReportForEarlierIncarnation() {
        var lossReport =
                new ServerFailureDetector.ServerLost(
                        serverName, List.of(), 1, 2, false, Duration.ZERO);

        var result =
                serverEntity.runCommand(
                        new ServerEntity.LivenessReported(lossReport, Incarnation.NONE));

        assertThat(result.hasNoEvents()).isTrue();
        assertThat(
                        serverEntity
                                .runCommand(
                                        new ServerEntity.LivenessReported(
                                                lossReport, INCARNATION_1))
                                .events())
                .isNotEmpty();
    }

    @Test
    void quarantineEndsWhenCooldownTimerFires() {
        for (long number = 1; number <= FailureHistory.QUARANTINE_THRESHOLD; number++) {
            var incarnation = new Incarnation(number);
            serverEntity.runCommand(
                    new ServerEntity.DeliverInput(
                            new ServerInput.Lost(
                                    incarnation,
                                    List.of(),
                                    1,
                                    2,
                                    true,
                                    false,
                                    ServerInput.FencingMode.IMMEDIATE,
                                    1)));
            serverEntity.runCommand(
                    new ServerEntity.Join(
                            new ServerInput.Join(
                                    "boot-" + number,
                                    4096,
                                    incarnation,
                                    true,
                                    DEFAULT_LEASE_TERMS,
                                    Optional.empty()),
                            "10.0.0.1",
                            false));
        }
        assertThat(((ServerState.Live) serverEntity.getState()).failures().quarantined()).isTrue();
        advanceTime(Duration.ofSeconds(2));

        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() ->
                        assertThat(
                                        ((ServerState.Live) serverEntity.getState())
                                                .failures()
                                                .quarantined())
                                .isFalse());
    }

    @Test
    void rejectsPowerOffConfirmationForReachableServer() {
        isServerReachable = true;

        var result =
                serverEntity.<Reply<ServerState>>runCommand(
                        (ActorRef<Reply<ServerState>> replyTo) ->
                                new ServerEntity.Request(
                                        new ServerInput.ConfirmOff(INCARNATION_1, false), replyTo));

        assertThat(result.hasNoEvents()).isTrue();
        assertThat(result.reply()).isInstanceOf(Reply.Refused.class);
    }

    @Test
    void doesNotAdmitSecondNodeWithSameName() {
        var result =
                serverEntity.runCommand(
                        new ServerEntity.Join(
                                new ServerInput.Join(
                                        "boot-x",
                                        4096,
                                        INCARNATION_1,
                                        true,
                                        DEFAULT_LEASE_TERMS,
                                        Optional.empty()),
                                "10.0.0.9",
                                false));

        assertThat(result.hasNoEvents()).isTrue();
    }

    /**
     * In a failover, many VMs reserve memory at once. Without batching, each VM would wait for the
     * journal writes of all earlier VMs.
     */
    @Test
    void batchesReservationsThatArriveDuringWrite() {
        var unblockWrites = new CountDownLatch(1);
        var writeCount = new AtomicInteger();
        var otherServer = new ServerName("server-" + ENTITY_COUNTER.incrementAndGet());
        var entity =
                KIT.spawn(ServerEntity.create(otherServer, new FakeEnvironment(actionProbe.ref())));
        entity.tell(
                new ServerEntity.Join(
                        new ServerInput.Join(
                                "boot-a",
                                4096,
                                Incarnation.NONE,
                                true,
                                DEFAULT_LEASE_TERMS,
                                Optional.empty()),
                        "10.0.0.1",
                        false));
        actionProbe.expectMessageClass(ServerAction.NotifyAdmitted.class);
        var journal = PersistenceTestKit.create(KIT.system());
        journal.withPolicy((id, operation) -> {
            if (id.endsWith(otherServer.value()) && operation instanceof WriteEvents) {
                writeCount.incrementAndGet();
                await(unblockWrites);
            }
            return ProcessingSuccess.getInstance();
        });
        try {
            for (int i = 0; i < 20; i++) {
                entity.tell(
                        new ServerEntity.DeliverInput(
                                new ServerInput.Reserve(new VmName("vm-" + i), new Epoch(1), 100)));
            }
            unblockWrites.countDown();

            for (int i = 0; i < 20; i++) {
                actionProbe.expectMessage(
                        new ServerAction.NotifyVm(
                                new VmName("vm-" + i),
                                new VmInput.Reserved(otherServer, INCARNATION_1, new Epoch(1))));
            }
            assertThat(writeCount.get()).isBetween(1, 2);
        } finally {
            journal.resetPolicy();
        }
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private ServerEntity.Message serverLostMessage() {
        return new ServerEntity.DeliverInput(
                new ServerInput.Lost(
                        INCARNATION_1,
                        List.of(),
                        1,
                        2,
                        true,
                        false,
                        ServerInput.FencingMode.IMMEDIATE,
                        1));
    }
}
