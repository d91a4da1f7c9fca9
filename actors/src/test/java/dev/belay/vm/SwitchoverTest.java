package dev.belay.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Decision;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.persistence.testkit.javadsl.EventSourcedBehaviorTestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that a switchover request is not answered until its outcome is known. In a switchover, a
 * VM's secondary takes over from the primary and continues alone ("solo").
 */
class SwitchoverTest {
    /**
     * Uses manual time so that the tests decide when a switchover completes. Otherwise a timer
     * would complete it after one second, by sending {@code SwitchoverReady}.
     */
    private static final ActorTestKit KIT =
            ActorTestKit.create(
                    ConfigFactory.parseString("pekko.loglevel = WARNING")
                            .withFallback(ManualTime.config())
                            .withFallback(EventSourcedBehaviorTestKit.config()));

    private static final AtomicInteger ENTITY_COUNTER = new AtomicInteger();
    private static final Incarnation INCARNATION = new Incarnation(1);
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BETA = new ServerName("beta");
    private static final QemuInfo QEMU =
            new QemuInfo("11.1.3", "pc", "kvm", CpuIdentity.ofModel("default"), Optional.empty());

    private final VmName name = new VmName("pair-" + ENTITY_COUNTER.incrementAndGet());
    private final ReplicaId primary = new ReplicaId(name, new Epoch(1), ALPHA, INCARNATION);
    private final ReplicaId secondary = new ReplicaId(name, new Epoch(2), BETA, INCARNATION);
    private final TestProbe<Reply<VmState>> replies = KIT.createTestProbe();
    private volatile boolean isBetaReachable = true;
    private EventSourcedBehaviorTestKit<VmEntity.Message, VmEvent, VmState> vmEntity;

    @BeforeEach
    void createLockstepVm() {
        var shard = KIT.<ClusterSharding.ShardCommand>createTestProbe();
        vmEntity =
                EventSourcedBehaviorTestKit.create(
                        KIT.system(),
                        VmEntity.create(name, new FakeEnvironment(), shard.ref()),
                        EventSourcedBehaviorTestKit.disabledSerializationSettings());
        var spec = VmSpec.of(name, 256).withLevel(ProtectionLevel.SYSTEM).withPriority(0);
        vmEntity.runCommand(
                new VmEntity.Request(
                        new VmInput.Create(spec, true),
                        KIT.<Reply<VmState>>createTestProbe().ref()));
        deliver(new VmInput.Reserved(ALPHA, INCARNATION, primary.epoch()));
        deliver(new VmInput.ReplicaStarted(primary, "pid 1", List.of()));
        deliver(new VmInput.Reserved(BETA, INCARNATION, secondary.epoch()));
        deliver(new VmInput.SyncCompleted(primary, secondary, List.of()));
        assertThat(deliver(new VmInput.SyncConfirmed(primary, secondary)))
                .isInstanceOf(VmState.Lockstep.class);
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private VmState deliver(VmInput input) {
        return vmEntity.runCommand(new VmEntity.DeliverInput(input)).state();
    }

    private void requestSwitchover() {
        vmEntity.runCommand(new VmEntity.Request(new VmInput.Switchover(), replies.ref()));
    }

    private void assertRefused() {
        assertThat(replies.receiveMessage())
                .isInstanceOfSatisfying(
                        Reply.Refused.class,
                        refused -> {
                            assertThat(refused.reason()).isEqualTo(Decision.Reason.CONFLICT);
                            assertThat(refused.message())
                                    .contains(
                                            "'%s' was not switched over to server beta"
                                                    .formatted(name));
                        });
    }

    @Test
    void repliesOnceSwitchoverIsPersisted() {
        requestSwitchover();
        replies.expectNoMessage(Duration.ofMillis(20));

        deliver(new VmInput.SwitchoverReady(primary, secondary, true));

        assertThat(replies.receiveMessage())
                .isInstanceOfSatisfying(
                        Reply.Done.class,
                        done ->
                                assertThat(done.state())
                                        .isInstanceOfSatisfying(
                                                VmState.GoingSolo.class,
                                                solo ->
                                                        assertThat(solo.winner())
                                                                .isEqualTo(secondary)));
    }

    @Test
    void refusesWhenSecondaryBecomesUnreachable() {
        requestSwitchover();
        isBetaReachable = false;

        // Neither input triggers the reply: the first is for a different pair, and the second was
        // not requested by a user.
        deliver(new VmInput.SwitchoverReady(secondary, primary, true));
        deliver(new VmInput.SwitchoverReady(primary, secondary, false));
        replies.expectNoMessage(Duration.ofMillis(20));
        deliver(new VmInput.SwitchoverReady(primary, secondary, true));

        assertRefused();
    }

    @Test
    void refusesWhenPeerIsLostDuringSwitchover() {
        requestSwitchover();

        deliver(new VmInput.PeerLost(primary, secondary, "no heartbeat"));

        assertRefused();
    }

    @Test
    void refusesImmediatelyWhenSecondaryIsUnreachable() {
        isBetaReachable = false;

        requestSwitchover();

        assertThat(replies.receiveMessage()).isInstanceOf(Reply.Refused.class);
    }

    private final class FakeEnvironment implements VmEntityEnvironment {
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
            return ClusterShutdown.NONE;
        }

        @Override
        public boolean supports(ClusterFeature feature) {
            return true;
        }

        @Override
        public ClusterView view() {
            return new ClusterView(List.of(server(ALPHA, true), server(BETA, isBetaReachable)));
        }

        private static ClusterView.ServerView server(ServerName name, boolean reachable) {
            return new ClusterView.ServerView(
                    name,
                    INCARNATION,
                    true,
                    reachable,
                    false,
                    false,
                    false,
                    name.equals(ALPHA) ? 4096 : 2048,
                    4096,
                    Optional.empty(),
                    Optional.of(QEMU));
        }

        @Override
        public Duration longestLeaseExpiryWait() {
            return Duration.ofMillis(100);
        }

        @Override
        public void setCoordinatedLocally(VmName vm, boolean isLocal) {}

        @Override
        public void dispatch(VmName vm, VmAction action) {
            // These tests ignore actions.
        }
    }
}
