package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.DISARM_PERIOD;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.NO_CARRIER;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.downServer;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.serverInMaintenance;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that VMs move to a healthier server when a component of their own server is degraded or has
 * failed. A DRIVE component is a physical device, and a DISK component is the file system that
 * holds VM disks.
 *
 * <p>A migration begins in the {@code Pairing} state, which reserves the target. To cancel a
 * migration, the supervisor sends {@code GoSolo}, which makes the source replica (the winner)
 * continue alone.
 */
class UnhealthyServerTest {
    static final VmInput TICK = new VmInput.Tick();
    private static final Component FAILED_MEMORY =
            new Component(Kind.MEMORY, "mc0", Health.FAILED, "errors: 1");
    private static final Component OVERHEATING =
            new Component(Kind.TEMPERATURE, "nvme0", Health.DEGRADED, "90 °C");

    private static final ServerView UNHEALTHY_ALPHA =
            withComponents(upServer(ALPHA, INCARNATION_2, 8192), FAILED_MEMORY);
    static final ServerView HEALTHY_BETA = upServer(BETA, INCARNATION_1, 4096);
    private static final VmDecisionContext ONLY_BETA_HEALTHY =
            context(UNHEALTHY_ALPHA, HEALTHY_BETA);
    private static final Running RUNNING = new Running(vmThatShouldRun(), ALPHA_REPLICA);
    private static final Syncing MIGRATING =
            new Syncing(
                    vmThatShouldRun().withGrantedEpoch(EPOCH_8),
                    ALPHA_REPLICA,
                    BETA_REPLICA,
                    SyncStage.MIGRATION,
                    40);
    static final Running MIRRORED =
            new Running(
                    Vm.create(Samples.MIRROR_SPEC, DesiredState.RUNNING, Epoch.NONE)
                            .withGrantedEpoch(EPOCH_8)
                            .withUpToDateDisksOn(ALPHA, BETA)
                            .withMirror(BETA_REPLICA),
                    ALPHA_REPLICA);
    static final Lockstep LOCKSTEP =
            new Lockstep(
                    lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA),
                    ALPHA_REPLICA,
                    BETA_REPLICA);

    static ServerView withComponents(ServerView server, Component... components) {
        return new ServerView(
                server.name(),
                server.incarnation(),
                server.live(),
                server.reachable(),
                server.suspect(),
                server.quarantined(),
                server.fencingSuspended(),
                server.freeMiB(),
                server.memoryMiB(),
                server.maintenance(),
                server.qemu(),
                List.of(components),
                Map.of());
    }

    @ParameterizedTest
    @EnumSource(names = {"RAID", "ZFS_POOL", "POWER_SUPPLY", "FAN", "BOND"})
    void serverWithoutRedundancyKeepsItsVmsAndComesLastForNewOnes(Kind kind) {
        var roomy = upServer(ALPHA, INCARNATION_2, 8192);
        var degraded =
                context(
                        withComponents(
                                roomy, new Component(kind, "one", Health.DEGRADED, "broken")),
                        HEALTHY_BETA);
        var unknown =
                context(
                        withComponents(roomy, new Component(kind, "", Health.UNKNOWN, "hung")),
                        HEALTHY_BETA);

        assertThat(stateAfter(RUNNING, degraded, TICK)).isEqualTo(RUNNING);
        assertThat(stateAfter(LOCKSTEP, degraded, TICK)).isEqualTo(LOCKSTEP);
        assertThat(
                        ServerEligibility.rankServers(RUNNING.spec(), degraded.view())
                                .map(ServerView::name))
                .containsExactly(BETA, ALPHA);
        assertThat(
                        ServerEligibility.rankServers(RUNNING.spec(), unknown.view())
                                .map(ServerView::name))
                .containsExactly(ALPHA, BETA);
    }

    static VmState stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        return VmStateMachine.decide(state, context, input)
                        instanceof Accepted<VmEvent, VmAction> accepted
                ? applyEvents(state, accepted.events())
                : state;
    }

    private static List<VmAction> actions(VmState state, VmDecisionContext context, VmInput input) {
        return VmStateMachine.decide(state, context, input)
                        instanceof Accepted<VmEvent, VmAction> accepted
                ? accepted.actions()
                : List.of();
    }

    @Test
    void migratesVmToHealthyServer() {
        assertThat(actions(RUNNING, ONLY_BETA_HEALTHY, TICK))
                .containsExactly(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
        assertThat(VmExplanation.of(RUNNING, ONLY_BETA_HEALTHY.view()))
                .contains("mc0 has failed: errors: 1", "will be live-migrated");
        assertThat(
                        VmStateMachine.decide(
                                        MIGRATING,
                                        ONLY_BETA_HEALTHY,
                                        new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA))
                                .toString())
                .contains("on server alpha", "mc0 has failed: errors: 1")
                .doesNotContain("maintenance");
    }

    private static final ServerView ALPHA_WITH_HUNG_DISK =
            withComponents(
                    upServer(ALPHA, INCARNATION_2, 8192),
                    new Component(Kind.DISK, "/srv", Health.FAILED, "not responding"));

    @Test
    void namesHungDiskForWhichPreviousInstanceWaits() {
        var vm =
                Samples.vmWithMirroredDisk()
                        .withUpToDateDisksOn(BETA)
                        .withTerminatingReplica(ALPHA_REPLICA);

        assertThat(
                        ServerEligibility.findRefusal(
                                        vm, MEMORY_MIB, ALPHA_WITH_HUNG_DISK, List.of())
                                .orElseThrow()
                                .toString())
                .contains("the disk holding /srv has failed");
    }

    @Test
    void vmOnItsMirrorsDisksHasOnlyOnePlan() {
        var view = context(ALPHA_WITH_HUNG_DISK, HEALTHY_BETA);
        var mirrored =
                new Running(
                        Samples.vmWithMirroredDisk()
                                .withGrantedEpoch(EPOCH_8)
                                .withMirror(BETA_REPLICA),
                        ALPHA_REPLICA);
        var borrowing =
                applyEvents(
                        mirrored,
                        List.of(
                                new VmEvent.LocalDisksOutdated(
                                        NOW, ALPHA_REPLICA, BETA_REPLICA, "EIO")));

        assertThat(VmExplanation.of(borrowing, view.view()))
                .contains("will be live-migrated there", "/srv has failed")
                .doesNotContain("stays");
    }

    @Test
    void doesNotMigrateWhenOtherServersAreEquallyUnhealthy() {
        var context = context(UNHEALTHY_ALPHA, withComponents(HEALTHY_BETA, FAILED_MEMORY));
        var state = stateAfter(RUNNING, context, TICK);
        assertThat(state)
                .isInstanceOfSatisfying(
                        Running.class,
                        s ->
                                assertThat(s.vm().pairingAttempts().refusals())
                                        .singleElement()
                                        .matches(refusal ->
                                                refusal.reason().contains("also unhealthy")));
        assertThat(VmStateMachine.decide(state, context, TICK).toString())
                .doesNotContain("NoPeerFound");
        assertThat(VmExplanation.of(state, context.view())).contains("The VM stays");
        assertThat(
                        stateAfter(
                                RUNNING,
                                context(UNHEALTHY_ALPHA, withComponents(HEALTHY_BETA, OVERHEATING)),
                                TICK))
                .as("overheating is less severe than failed memory")
                .isInstanceOf(Pairing.class);
    }

    /**
     * Several servers can become unhealthy in quick succession, for example when a network switch
     * fails.
     */
    @Test
    void cancelsMigrationWhenTargetBecomesEquallyUnhealthy() {
        assertThat(stateAfter(MIGRATING, ONLY_BETA_HEALTHY, TICK)).isEqualTo(MIGRATING);
        var context = context(UNHEALTHY_ALPHA, withComponents(HEALTHY_BETA, FAILED_MEMORY));
        assertThat(actions(MIGRATING, context, TICK))
                .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
    }

    @Test
    void serverRecoveryCancelsOnlyUnfinishedMigration() {
        assertThat(actions(MIGRATING, BOTH_SERVERS_UP, TICK))
                .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
        var migrated = new Running(vmThatShouldRun().withGrantedEpoch(EPOCH_8), BETA_REPLICA);
        assertThat(VmStateMachine.decide(migrated, BOTH_SERVERS_UP, TICK))
                .isInstanceOf(Ignored.class);
    }

    @Test
    void doesNotMigrateWhileFailoverIsDisarmed() {
        var view =
                new ClusterView(
                        ONLY_BETA_HEALTHY.view().servers(), Optional.of(DISARM_PERIOD), List.of());
        var context = new VmDecisionContext(NOW, "witness", view);
        assertThat(stateAfter(RUNNING, context, TICK)).isInstanceOf(Running.class);
        assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
    }

    @Test
    void lockstepVmSwitchesOverToHealthyServer() {
        assertThat(actions(LOCKSTEP, ONLY_BETA_HEALTHY, TICK))
                .contains(new VmAction.ForceCheckpoint(ALPHA_REPLICA, BETA_REPLICA, false));
        var afterHandOver =
                stateAfter(
                        LOCKSTEP,
                        ONLY_BETA_HEALTHY,
                        new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, false));
        assertThat(afterHandOver)
                .isInstanceOfSatisfying(
                        GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(BETA_REPLICA));
        assertThat(((GoingSolo) afterHandOver).vm().failover().orElseThrow().cause())
                .contains("the memory at mc0 has failed");
    }

    @Test
    void allowsSecondaryOnUnhealthyServerAsLastResort() {
        var context =
                context(
                        upServer(ALPHA, INCARNATION_2, 8192),
                        withComponents(HEALTHY_BETA, FAILED_MEMORY));
        assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
        assertThat(stateAfter(new Running(lockstepVm(), ALPHA_REPLICA), context, TICK))
                .isInstanceOf(Pairing.class);
    }

    /**
     * During this migration, the VM runs on the disks of its mirror, the disk lender. An ordinary
     * migration would drop the mirror first, leaving the only up-to-date copy on the failing drive.
     */
    @Test
    void migratesToMirrorServerBeforeLocalDriveFails() {
        var degradedDrive = new Component(Kind.DRIVE, "/dev/sda", Health.DEGRADED, "sectors: 1");
        var context =
                context(
                        withComponents(
                                upServer(ALPHA, INCARNATION_2, 8192), degradedDrive, FAILED_MEMORY),
                        HEALTHY_BETA);

        var pairing = (Pairing) stateAfter(MIRRORED, context, TICK);
        assertThat(pairing.vm().upToDateServers())
                .as("both copies are still up to date")
                .containsExactly(ALPHA, BETA);
        assertThat(
                        stateAfter(
                                pairing,
                                context,
                                new VmInput.ReservationRefused(
                                        BETA, EPOCH_8, RefusalReason.other("not enough memory"))))
                .isInstanceOfSatisfying(
                        Running.class, s -> assertThat(s.vm().diskLender()).isEmpty());
        assertThat(
                        stateAfter(
                                pairing,
                                context,
                                new VmInput.Reserved(BETA, BETA_REPLICA.incarnation(), EPOCH_8)))
                .isInstanceOfSatisfying(
                        Syncing.class, s -> assertThat(s.vm().diskLender()).contains(BETA_REPLICA));
        var bothDrivesDegraded =
                context(
                        withComponents(upServer(ALPHA, INCARNATION_2, 8192), degradedDrive),
                        withComponents(HEALTHY_BETA, degradedDrive));
        assertThat(VmStateMachine.decide(MIRRORED, bothDrivesDegraded, TICK))
                .isInstanceOf(Ignored.class);
        assertThat(stateAfter(MIRRORED, ONLY_BETA_HEALTHY, TICK))
                .as("alpha's drive is healthy")
                .isNotEqualTo(MIRRORED);
    }

    /**
     * A disk failure on the secondary's server breaks the lockstep pair. Each replica then requests
     * permission to continue alone, but only the primary has a working disk.
     */
    @Test
    void secondaryWithFailedDiskLosesToHealthyPrimary() {
        var failedDisk = new Component(Kind.DISK, "/srv", Health.FAILED, "it is read-only");
        var alpha = upServer(ALPHA, INCARNATION_2, 8192);
        var primaryRequest = new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "connection lost");
        var secondaryRequest = new VmInput.PeerLost(BETA_REPLICA, ALPHA_REPLICA, "connection lost");

        var betaDiskFailed = context(alpha, withComponents(HEALTHY_BETA, failedDisk));
        assertThat(VmStateMachine.decide(LOCKSTEP, betaDiskFailed, secondaryRequest))
                .isInstanceOf(Ignored.class);
        assertThat(winnerAfter(betaDiskFailed, primaryRequest)).isEqualTo(ALPHA_REPLICA);

        assertThat(
                        winnerAfter(
                                context(
                                        downServer(ALPHA, INCARNATION_2),
                                        withComponents(HEALTHY_BETA, failedDisk)),
                                secondaryRequest))
                .as("the primary's server is down")
                .isEqualTo(BETA_REPLICA);
        assertThat(
                        winnerAfter(
                                context(
                                        withComponents(alpha, failedDisk),
                                        withComponents(HEALTHY_BETA, failedDisk)),
                                secondaryRequest))
                .as("both disks have failed")
                .isEqualTo(BETA_REPLICA);
        assertThat(
                        winnerAfter(
                                context(withComponents(alpha, failedDisk), HEALTHY_BETA),
                                primaryRequest))
                .as(
                        "the primary's request is granted, because its output may be blocked until then")
                .isEqualTo(ALPHA_REPLICA);
    }

    @ParameterizedTest
    @EnumSource(names = {"DEGRADED", "FAILED"})
    void handOverCountsAsFailoverOnlyIfComponentHasFailed(Health health) {
        var disk = new Component(Kind.DISK, "/srv", health, "not responding");
        var context =
                context(withComponents(upServer(ALPHA, INCARNATION_2, 8192), disk), HEALTHY_BETA);
        var ready = new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, false);

        var failover = ((GoingSolo) stateAfter(LOCKSTEP, context, ready)).vm().failover();

        assertThat(failover.orElseThrow().isPlanned()).isEqualTo(health == Health.DEGRADED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void requestedHandOverIsPlannedDespiteFailedComponent(boolean isSwitchover) {
        var alpha =
                isSwitchover
                        ? upServer(ALPHA, INCARNATION_2, 8192)
                        : serverInMaintenance(ALPHA, INCARNATION_2, false);
        var context = context(withComponents(alpha, FAILED_MEMORY), HEALTHY_BETA);
        var ready = new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, isSwitchover);

        var failover = ((GoingSolo) stateAfter(LOCKSTEP, context, ready)).vm().failover();

        assertThat(failover.orElseThrow().isPlanned()).isTrue();
    }

    @Test
    void causeOfTakeoverNamesServerOfFailedDisk() {
        var context = context(upServer(ALPHA, INCARNATION_2, 8192), HEALTHY_BETA);

        for (var replica : List.of(ALPHA_REPLICA, BETA_REPLICA)) {
            var failed = new VmInput.DiskFailed(replica, "data", "Input/output error");
            var failover = ((GoingSolo) stateAfter(LOCKSTEP, context, failed)).vm().failover();

            assertThat(failover.orElseThrow().cause())
                    .isEqualTo("disk data failed on %s: Input/output error", replica.server());
        }
    }

    private static ReplicaId winnerAfter(VmDecisionContext context, VmInput request) {
        return ((VmState.GoingSolo) stateAfter(LOCKSTEP, context, request)).winner();
    }

    @Test
    void doesNotCreateCopyOnFailedDisk() {
        var failedDisk = new Component(Kind.DISK, "/srv", Health.FAILED, "not responding");
        var context =
                context(
                        upServer(ALPHA, INCARNATION_2, 8192),
                        withComponents(HEALTHY_BETA, failedDisk));
        assertThat(stateAfter(new Running(lockstepVm(), ALPHA_REPLICA), context, TICK))
                .isInstanceOfSatisfying(
                        Running.class,
                        s ->
                                assertThat(s.vm().pairingAttempts().refusals())
                                        .singleElement()
                                        .matches(refusal ->
                                                refusal.reason().contains("/srv has failed")));
    }

    @Test
    void restartsTerminatedVmOnHealthyServer() {
        var backingOff = new BackingOff(vmThatShouldRun(), ALPHA_REPLICA, Duration.ofSeconds(1));
        var backOffElapsed = new VmInput.BackOffElapsed(ALPHA_REPLICA.epoch());
        assertThat(stateAfter(backingOff, ONLY_BETA_HEALTHY, backOffElapsed))
                .isInstanceOfSatisfying(
                        Placing.class, s -> assertThat(s.candidate()).isEqualTo(BETA));
        assertThat(stateAfter(backingOff, context(UNHEALTHY_ALPHA), backOffElapsed))
                .as("no other server is available")
                .isInstanceOf(VmState.Starting.class);
    }

    @Test
    void placementPrefersHealthyServers() {
        var waiting = new Waiting(vmThatShouldRun(), List.of());
        assertThat(stateAfter(waiting, ONLY_BETA_HEALTHY, TICK))
                .isInstanceOfSatisfying(
                        Placing.class, s -> assertThat(s.candidate()).isEqualTo(BETA));
        assertThat(stateAfter(waiting, context(UNHEALTHY_ALPHA), TICK))
                .as("an unhealthy server is better than none")
                .isInstanceOfSatisfying(
                        Placing.class, s -> assertThat(s.candidate()).isEqualTo(ALPHA));
    }

    /**
     * An unhealthy target is better than a server in maintenance, which may be powered off soon.
     */
    @Test
    void evacuationAcceptsUnhealthyTarget() {
        var context =
                context(
                        serverInMaintenance(ALPHA, INCARNATION_2, false),
                        withComponents(HEALTHY_BETA, FAILED_MEMORY));
        assertThat(stateAfter(RUNNING, context, TICK)).isInstanceOf(Pairing.class);
    }

    @ParameterizedTest
    @EnumSource(Kind.class)
    void considersOnlyComponentsThatVmUses(Kind kind) {
        var component = new Component(kind, "br0", Health.FAILED, "reason");
        var server = withComponents(upServer(GAMMA, INCARNATION_1, 4096), component);
        assertThat(server.worstUnhealthyComponent(spec(DiskKind.SHARED, "br1")).isPresent())
                .isEqualTo(kind == Kind.MEMORY || kind == Kind.TEMPERATURE || kind == Kind.DRIVE);
        assertThat(server.worstUnhealthyComponent(spec(DiskKind.EPHEMERAL, "br0")).isPresent())
                .isEqualTo(
                        kind != Kind.PRESSURE
                                && !kind.describesSpeed()
                                && !kind.describesRedundancy());
    }

    @Test
    void reportsLeastHealthyComponent() {
        assertThat(
                        withComponents(HEALTHY_BETA, OVERHEATING, NO_CARRIER)
                                .worstUnhealthyComponent(spec(DiskKind.SHARED, "br0")))
                .contains(NO_CARRIER);
    }

    private static VmSpec spec(DiskKind kind, String bridge) {
        var template = Samples.spec(Samples.WEB, kind);
        return VmSpec.of(template.name(), MEMORY_MIB)
                .withDisks(template.disks())
                .withNics(List.of(new NicSpec(bridge, "52:54:00:01:02:03", Optional.empty())))
                .withPriority(0);
    }
}
