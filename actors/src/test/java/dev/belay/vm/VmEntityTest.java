package dev.belay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.FishingOutcomes;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.persistence.testkit.javadsl.EventSourcedBehaviorTestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the event-sourced actor (entity) that manages one VM: which events it persists and which
 * actions it dispatches. A {@code ReplicaId} identifies the VM's process on one server.
 */
class VmEntityTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final Incarnation INCARNATION_1 = new Incarnation(1);
    private static final Epoch EPOCH_1 = new Epoch(1);
    private static final ActorTestKit KIT =
            ActorTestKit.create(
                    ConfigFactory.parseString("pekko.loglevel = WARNING")
                            .withFallback(EventSourcedBehaviorTestKit.config()));

    /**
     * Each test uses a new entity ID for isolation. Clearing the journal instead would restart the
     * actor.
     */
    private static final AtomicInteger ENTITY_COUNTER = new AtomicInteger();

    private final TestProbe<VmAction> actions = KIT.createTestProbe();
    private final TestProbe<ClusterSharding.ShardCommand> shard = KIT.createTestProbe();
    private final VmName vmName = new VmName("vm-" + ENTITY_COUNTER.incrementAndGet());
    private final ReplicaId replicaId = new ReplicaId(vmName, EPOCH_1, ALPHA, INCARNATION_1);
    private final VmSpec spec = VmSpec.of(vmName, 256).withPriority(0);
    private final FakeEnvironment environment = new FakeEnvironment(actions.ref());
    private EventSourcedBehaviorTestKit<VmEntity.Message, VmEvent, VmState> vmEntity;

    private static ClusterView viewWithFreeMemory(int freeMiB) {
        return new ClusterView(
                List.of(
                        new ClusterView.ServerView(
                                ALPHA,
                                INCARNATION_1,
                                true,
                                true,
                                false,
                                false,
                                false,
                                freeMiB,
                                4096,
                                Optional.empty(),
                                Optional.empty())));
    }

    private static final class FakeEnvironment implements VmEntityEnvironment {
        private final ActorRef<VmAction> probe;
        private volatile ClusterView clusterView = viewWithFreeMemory(4096);
        private volatile ClusterShutdown shutdown = ClusterShutdown.NONE;

        FakeEnvironment(ActorRef<VmAction> probe) {
            this.probe = probe;
        }

        @Override
        public long lastSequenceNr(String persistenceId) {
            return 0;
        }

        @Override
        public ServerName self() {
            return new ServerName("witness");
        }

        @Override
        public ClusterShutdown clusterShutdown() {
            return shutdown;
        }

        @Override
        public boolean supports(ClusterFeature feature) {
            return true;
        }

        @Override
        public ClusterView view() {
            return clusterView;
        }

        @Override
        public Duration longestLeaseExpiryWait() {
            return Duration.ofMillis(100);
        }

        @Override
        public void setCoordinatedLocally(VmName vm, boolean isLocal) {}

        @Override
        public void dispatch(VmName vm, VmAction action) {
            probe.tell(action);
        }
    }

    @BeforeEach
    void spawn() {
        vmEntity =
                EventSourcedBehaviorTestKit.create(
                        KIT.system(),
                        VmEntity.create(vmName, environment, shard.ref()),
                        EventSourcedBehaviorTestKit.disabledSerializationSettings());
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @Test
    void stoppedVmIsPassivated() {
        vmEntity.<Reply<VmState>>runCommand((ActorRef<Reply<VmState>> replyTo) ->
                new VmEntity.Request(new VmInput.Create(spec, false), replyTo));

        assertThat(shard.receiveMessage()).isInstanceOf(ClusterSharding.Passivate.class);
    }

    private Reply<VmState> sendShutdownStep(Instant beganAt, VmInput.Request request) {
        var audit = new AuditRecord(beganAt, "cluster shutdown", "", "", "Stop");
        return vmEntity.<Reply<VmState>>runCommand((ActorRef<Reply<VmState>> replyTo) ->
                        new VmEntity.ShutdownStep(
                                beganAt, audit, new VmEntity.Request(request, replyTo)))
                .reply();
    }

    @Test
    void lateStopOfACanceledShutdownIsRefused() {
        var beganAt = Instant.ofEpochSecond(1);
        vmEntity.<Reply<VmState>>runCommand((ActorRef<Reply<VmState>> replyTo) ->
                new VmEntity.Request(new VmInput.Create(spec, false), replyTo));
        environment.shutdown =
                ClusterShutdown.NONE.apply(
                        new ClusterShutdown.ShutdownBegan(beganAt, Duration.ofMinutes(5)));
        assertThat(sendShutdownStep(beganAt, new VmInput.Start()))
                .isEqualTo(VmEntity.SHUTDOWN_STEP_NOT_DUE);

        environment.shutdown =
                environment.shutdown.apply(
                        new ClusterShutdown.ShutdownAdvanced(
                                beganAt, ClusterShutdown.Phase.STARTING_VMS));
        assertThat(sendShutdownStep(beganAt, new VmInput.Start())).isInstanceOf(Reply.Done.class);
        assertThat(sendShutdownStep(beganAt, new VmInput.Stop(true)))
                .isEqualTo(VmEntity.SHUTDOWN_STEP_NOT_DUE);
        assertThat(((VmState.Present) vmEntity.getState()).vm().shouldRun()).isTrue();
    }

    @Test
    void waitingVmIsPlacedWhenMemoryBecomesFree() {
        environment.clusterView = viewWithFreeMemory(16);
        vmEntity.<Reply<VmState>>runCommand((ActorRef<Reply<VmState>> replyTo) ->
                new VmEntity.Request(new VmInput.Create(spec, true), replyTo));
        // Wait long enough for placement to be retried without success.
        actions.expectNoMessage(Duration.ofMillis(2500));

        environment.clusterView = viewWithFreeMemory(4096);

        actions.expectMessage(new VmAction.Reserve(ALPHA, EPOCH_1, 256));
    }

    @Test
    void persistsStartGrantedBeforeStartingReplica() {
        var createResult =
                vmEntity.<Reply<VmState>>runCommand((ActorRef<Reply<VmState>> replyTo) ->
                        new VmEntity.Request(new VmInput.Create(spec, true), replyTo));
        assertThat(createResult.events())
                .hasSize(2)
                .first()
                .isInstanceOfSatisfying(
                        VmEvent.VmCreated.class,
                        event -> assertThat(event.desired()).isEqualTo(DesiredState.RUNNING));
        actions.expectMessage(new VmAction.Reserve(ALPHA, EPOCH_1, 256));

        var grantResult =
                vmEntity.runCommand(
                        new VmEntity.DeliverInput(
                                new VmInput.Reserved(ALPHA, INCARNATION_1, EPOCH_1)));

        assertThat(grantResult.event())
                .isInstanceOfSatisfying(
                        VmEvent.StartGranted.class,
                        event -> assertThat(event.replicaId()).isEqualTo(replicaId));
        assertThat(grantResult.state()).isInstanceOf(VmState.Starting.class);
        actions.fishForMessage(
                Duration.ofSeconds(30),
                action ->
                        action.equals(new VmAction.StartReplica(replicaId, spec, DiskHistory.NONE))
                                ? FishingOutcomes.complete()
                                : FishingOutcomes.continueAndIgnore());
    }

    @Test
    void failoverReportIncludesDecisionTime() {
        vmEntity.<Reply<VmState>>runCommand((ActorRef<Reply<VmState>> replyTo) ->
                new VmEntity.Request(new VmInput.Create(spec, true), replyTo));
        deliver(new VmInput.Reserved(ALPHA, INCARNATION_1, EPOCH_1));
        deliver(new VmInput.ReplicaStarted(replicaId, "pid 1", List.of()));
        deliver(new VmInput.ReplicaGone(replicaId, VmInput.Cause.DIED, "signal 9"));

        var nextReplicaId = new ReplicaId(vmName, EPOCH_1.next(), ALPHA, INCARNATION_1);
        var state = deliver(new VmInput.ReplicaStarted(nextReplicaId, "pid 2", List.of()));

        assertThat(((VmState.Running) state).vm().failoverReports().getLast().steps())
                .filteredOn(step ->
                        step.description().equals("committed the decision and notified alpha"))
                .singleElement()
                .satisfies(step -> assertThat(step.node()).isEqualTo("witness"))
                .satisfies(step -> assertThat(step.tookMs()).isNotNegative());
    }

    private VmState deliver(VmInput input) {
        return vmEntity.runCommand(new VmEntity.DeliverInput(input)).state();
    }

    @Test
    void resendsPendingActionsAfterRecovery() {
        vmEntity.<Reply<VmState>>runCommand((ActorRef<Reply<VmState>> replyTo) ->
                new VmEntity.Request(new VmInput.Create(spec, true), replyTo));
        actions.expectMessage(new VmAction.Reserve(ALPHA, EPOCH_1, 256));
        vmEntity.runCommand(
                new VmEntity.DeliverInput(new VmInput.Reserved(ALPHA, INCARNATION_1, EPOCH_1)));

        vmEntity.restart();

        int startCount = 0;
        while (startCount < 2) { // The action is dispatched before and again after the restart.
            if (actions.receiveMessage() instanceof VmAction.StartReplica start) {
                assertThat(start)
                        .isEqualTo(new VmAction.StartReplica(replicaId, spec, DiskHistory.NONE));
                startCount++;
            }
        }
    }
}
