package dev.belay.decision.vm.fit;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.DISARMING;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.NO_CARRIER;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.down;
import static dev.belay.decision.Samples.maintained;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.view;
import static dev.belay.decision.Samples.wanted;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.NicSpec;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** How VMs leave a server of which a part is sick, and stay where nothing is better. */
class SickServerTest {
    private static final VmInput TICK = new VmInput.Tick();
    private static final Component LOST_MEMORY =
            new Component(Kind.MEMORY, "mc0", Health.FAILED, "errors: 1");
    private static final Component HOT =
            new Component(Kind.TEMPERATURE, "nvme0", Health.DEGRADED, "it has 90 °C");

    private static final ServerView BAD_ALPHA = sick(view(ALPHA, I2, 8192), LOST_MEMORY);
    private static final ServerView BETA_IS_WELL = view(BETA, I1, 4096);
    private static final Context ALPHA_IS_SICK = context(BAD_ALPHA, BETA_IS_WELL);
    private static final Running RUNNING = new Running(wanted(), RIGHT);
    private static final Copying MIGRATING =
            new Copying(wanted().at(E8), RIGHT, SECONDARY, CopyStage.MIGRATION, 40);
    private static final Lockstep LOCKSTEP =
            new Lockstep(paired().at(E8).newestOn(ALPHA, BETA), RIGHT, SECONDARY);

    private static ServerView sick(ServerView server, Component... parts) {
        return new ServerView(
                server.name(),
                server.incarnation(),
                server.live(),
                server.reachable(),
                server.doubted(),
                server.quarantined(),
                server.frozen(),
                server.freeMiB(),
                server.memoryMiB(),
                server.maintenance(),
                server.qemu(),
                List.of(parts),
                Map.of());
    }

    private static VmState hear(VmState state, Context now, VmInput input) {
        return VmLife.decide(state, now, input) instanceof Accepted<VmEvent, VmAction> accepted
                ? after(state, accepted.events())
                : state;
    }

    private static List<VmAction> actions(VmState state, Context now, VmInput input) {
        return VmLife.decide(state, now, input) instanceof Accepted<VmEvent, VmAction> accepted
                ? accepted.actions()
                : List.of();
    }

    @Test
    void aVmIsMigratedToAServerThatIsWell() {
        assertThat(actions(RUNNING, ALPHA_IS_SICK, TICK))
                .containsExactly(new VmAction.Reserve(BETA, E8, MEMORY));
        assertThat(Explanation.of(RUNNING, ALPHA_IS_SICK.view()))
                .contains("mc0 has failed: errors: 1", "will be live-migrated");
        assertThat(
                        VmLife.decide(
                                        MIGRATING,
                                        ALPHA_IS_SICK,
                                        new VmInput.LockstepSeen(RIGHT, SECONDARY))
                                .toString())
                .contains("on server alpha", "mc0 has failed: errors: 1")
                .doesNotContain("maintenance");
    }

    @Test
    void itStaysWhereOthersAreAsBadlyOff() {
        var now = context(BAD_ALPHA, sick(BETA_IS_WELL, LOST_MEMORY));
        var stays = hear(RUNNING, now, TICK);
        assertThat(stays)
                .isInstanceOfSatisfying(
                        Running.class,
                        s ->
                                assertThat(s.vm().pursuit().refusals())
                                        .singleElement()
                                        .matches(no -> no.why().contains("also unhealthy")));
        assertThat(VmLife.decide(stays, now, TICK).toString()).doesNotContain("NoPartnerFound");
        assertThat(Explanation.of(stays, now.view())).contains("The VM stays");
        assertThat(hear(RUNNING, context(BAD_ALPHA, sick(BETA_IS_WELL, HOT)), TICK))
                .as("hot is better than without memory")
                .isInstanceOf(Pairing.class);
    }

    /** A switch that fails takes the carriers of all servers, one after the other. */
    @Test
    void aMigrationIsGivenUpWhenTheOtherGetsAsSick() {
        assertThat(hear(MIGRATING, ALPHA_IS_SICK, TICK)).isEqualTo(MIGRATING);
        var now = context(BAD_ALPHA, sick(BETA_IS_WELL, LOST_MEMORY));
        assertThat(actions(MIGRATING, now, TICK)).contains(new VmAction.GoSolo(RIGHT, SECONDARY));
    }

    @Test
    void itNeedNotLeaveWhatIsWellAgainAndDoesNotMoveBack() {
        assertThat(actions(MIGRATING, BOTH, TICK)).contains(new VmAction.GoSolo(RIGHT, SECONDARY));
        var moved = new Running(wanted().at(E8), SECONDARY);
        assertThat(VmLife.decide(moved, BOTH, TICK)).isInstanceOf(Ignored.class);
    }

    @Test
    void nothingMovesByItselfWhileThatIsSwitchedOff() {
        var view =
                new ClusterView(ALPHA_IS_SICK.view().servers(), Optional.of(DISARMING), List.of());
        var now = new Context(AT, "witness", view);
        assertThat(hear(RUNNING, now, TICK)).isInstanceOf(Running.class);
        assertThat(VmLife.decide(LOCKSTEP, now, TICK)).isInstanceOf(Ignored.class);
    }

    @Test
    void inLockstepTheOtherServerGoesOn() {
        assertThat(actions(LOCKSTEP, ALPHA_IS_SICK, TICK))
                .contains(new VmAction.PassCheckpoint(RIGHT, SECONDARY, false));
        var solo = hear(LOCKSTEP, ALPHA_IS_SICK, new VmInput.HandOver(RIGHT, SECONDARY, false));
        assertThat(solo)
                .isInstanceOfSatisfying(
                        GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(SECONDARY));
        assertThat(((GoingSolo) solo).vm().failover().orElseThrow().cause())
                .contains("the memory at mc0 has failed");
    }

    @Test
    void aSecondCopyOnASickServerIsBetterThanNone() {
        var now = context(view(ALPHA, I2, 8192), sick(BETA_IS_WELL, LOST_MEMORY));
        assertThat(VmLife.decide(LOCKSTEP, now, TICK)).isInstanceOf(Ignored.class);
        assertThat(hear(new Running(paired(), RIGHT), now, TICK)).isInstanceOf(Pairing.class);
    }

    /** Given up, it would leave the newest bytes to the disk that fails. */
    @Test
    void aVmFollowsItsMirrorBeforeItsOwnDiskFails() {
        var mirrored =
                new Running(
                        Vm.created(Samples.MIRROR_SPEC, Desired.RUNNING, Epoch.NONE)
                                .at(E8)
                                .newestOn(ALPHA, BETA)
                                .mirroredBy(SECONDARY),
                        RIGHT);
        var drive = new Component(Kind.DRIVE, "/dev/sda", Health.DEGRADED, "sectors: 1");
        var now = context(sick(view(ALPHA, I2, 8192), drive, LOST_MEMORY), BETA_IS_WELL);

        var asking = (Pairing) hear(mirrored, now, TICK);
        assertThat(asking.vm().legs()).as("both are whole still").containsExactly(ALPHA, BETA);
        assertThat(hear(asking, now, new VmInput.ReservationRefused(BETA, E8, "no room")))
                .isInstanceOfSatisfying(Running.class, s -> assertThat(s.vm().lender()).isEmpty());
        assertThat(hear(asking, now, new VmInput.Reserved(BETA, SECONDARY.incarnation(), E8)))
                .isInstanceOfSatisfying(
                        Copying.class, s -> assertThat(s.vm().lender()).contains(SECONDARY));
        var both = context(sick(view(ALPHA, I2, 8192), drive), sick(BETA_IS_WELL, drive));
        assertThat(VmLife.decide(mirrored, both, TICK)).isInstanceOf(Ignored.class);
        assertThat(hear(mirrored, ALPHA_IS_SICK, TICK))
                .as("its disk is well")
                .isNotEqualTo(mirrored);
    }

    /** It is why the two lost each other. Both say so, and one of them can go on. */
    @Test
    void aSecondaryWithAFailedDiskDoesNotGoOn() {
        var disk = new Component(Kind.DISK, "/srv", Health.FAILED, "it is read-only");
        var alpha = view(ALPHA, I2, 8192);
        var primary = new VmInput.PartnerLost(RIGHT, SECONDARY, "their exchange broke off");
        var secondary = new VmInput.PartnerLost(SECONDARY, RIGHT, "their exchange broke off");

        var badSecond = context(alpha, sick(BETA_IS_WELL, disk));
        assertThat(VmLife.decide(LOCKSTEP, badSecond, secondary)).isInstanceOf(Ignored.class);
        assertThat(winner(badSecond, primary)).isEqualTo(RIGHT);

        assertThat(winner(context(down(ALPHA, I2), sick(BETA_IS_WELL, disk)), secondary))
                .as("nobody else is there")
                .isEqualTo(SECONDARY);
        assertThat(winner(context(sick(alpha, disk), sick(BETA_IS_WELL, disk)), secondary))
                .as("the other one is as badly off")
                .isEqualTo(SECONDARY);
        assertThat(winner(context(sick(alpha, disk), BETA_IS_WELL), primary))
                .as("its guest may be mute for it")
                .isEqualTo(RIGHT);
    }

    private static RunRight winner(Context now, VmInput claim) {
        return ((VmState.GoingSolo) hear(LOCKSTEP, now, claim)).winner();
    }

    @Test
    void noCopyIsMadeOnADiskThatHasFailed() {
        var disk = new Component(Kind.DISK, "/srv", Health.FAILED, "not responding");
        var now = context(view(ALPHA, I2, 8192), sick(BETA_IS_WELL, disk));
        assertThat(hear(new Running(paired(), RIGHT), now, TICK))
                .isInstanceOfSatisfying(
                        Running.class,
                        s ->
                                assertThat(s.vm().pursuit().refusals())
                                        .singleElement()
                                        .matches(no -> no.why().contains("/srv has failed")));
    }

    @Test
    void whatEndedThereStartsElsewhere() {
        var ended = new BackingOff(wanted(), RIGHT, Duration.ofSeconds(1));
        var over = new VmInput.BackOffOver(RIGHT.epoch());
        assertThat(hear(ended, ALPHA_IS_SICK, over))
                .isInstanceOfSatisfying(
                        Placing.class, s -> assertThat(s.candidate()).isEqualTo(BETA));
        assertThat(hear(ended, context(BAD_ALPHA), over))
                .as("nowhere else")
                .isInstanceOf(VmState.Starting.class);
    }

    @Test
    void aStartPrefersServersThatAreWell() {
        var waiting = new Waiting(wanted(), List.of());
        assertThat(hear(waiting, ALPHA_IS_SICK, TICK))
                .isInstanceOfSatisfying(
                        Placing.class, s -> assertThat(s.candidate()).isEqualTo(BETA));
        assertThat(hear(waiting, context(BAD_ALPHA), TICK))
                .as("it is better than none")
                .isInstanceOfSatisfying(
                        Placing.class, s -> assertThat(s.candidate()).isEqualTo(ALPHA));
    }

    /** Somebody is about to switch it off. */
    @Test
    void maintenanceEmptiesAServerOntoASickOneToo() {
        var now = context(maintained(ALPHA, I2, false), sick(BETA_IS_WELL, LOST_MEMORY));
        assertThat(hear(RUNNING, now, TICK)).isInstanceOf(Pairing.class);
    }

    @ParameterizedTest
    @EnumSource(Kind.class)
    void onlyAPartThatTheVmUsesCounts(Kind kind) {
        var part = new Component(kind, "br0", Health.FAILED, "why");
        var server = sick(view(GAMMA, I1, 4096), part);
        assertThat(server.sick(spec(DiskKind.SHARED, "br1")).isPresent())
                .isEqualTo(kind == Kind.MEMORY || kind == Kind.TEMPERATURE || kind == Kind.DRIVE);
        assertThat(server.sick(spec(DiskKind.EPHEMERAL, "br0")).isPresent())
                .isEqualTo(kind != Kind.PRESSURE);
    }

    @Test
    void theSickestPartCounts() {
        assertThat(sick(BETA_IS_WELL, HOT, NO_CARRIER).sick(spec(DiskKind.SHARED, "br0")))
                .contains(NO_CARRIER);
    }

    private static VmSpec spec(DiskKind kind, String bridge) {
        var other = Samples.spec(Samples.WEB, kind);
        return VmSpec.of(other.name(), MEMORY)
                .withDisks(other.disks())
                .withNics(List.of(new NicSpec(bridge, "52:54:00:01:02:03", Optional.empty())))
                .withPriority(0);
    }
}
