package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.OLDER_QEMU;
import static dev.belay.decision.Samples.QEMU;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.upServer;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests which QEMU and CPU combinations allow lockstep or live migration. The VM runs on alpha. */
class PairEligibilityTest {
    private static final Running RUNNING = new Running(lockstepVm(), ALPHA_REPLICA);

    /**
     * A VM with a disk mirror on beta but no secondary. Mirroring works between any QEMU versions.
     */
    private static final Running MIRRORED =
            new Running(
                    lockstepVm()
                            .withGrantedEpoch(EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA),
                    ALPHA_REPLICA);

    private static Decision<VmEvent, VmAction> decideOnTick(Running state, ServerView... servers) {
        return VmStateMachine.decide(state, context(servers), new VmInput.Tick());
    }

    /**
     * Asserts that no server is eligible as the secondary, and returns the explanation that the
     * operator sees.
     */
    private static String refusalExplanation(ServerView... servers) {
        var decision = decideOnTick(MIRRORED, servers);
        assertThat(decision).isInstanceOf(Accepted.class);
        var events = ((Accepted<VmEvent, VmAction>) decision).events();
        var state = applyEvents(MIRRORED, events);
        // The VM keeps running, and the next tick does not record the same refusals again.
        assertThat(state).isInstanceOf(Running.class);
        assertThat(decideOnTick((Running) state, servers)).isInstanceOf(Ignored.class);
        var view = context(servers).view();
        assertThat(VmExplanation.protection(state, view)).isEqualTo(Protection.DEGRADED);
        return VmExplanation.of(state, view);
    }

    /** Returns a QEMU that has not passed the lockstep self-test. */
    private static QemuInfo unverifiedQemu(String reason) {
        return new QemuInfo(
                QEMU.version(),
                QEMU.machine(),
                QEMU.accelerator(),
                QEMU.cpu(),
                Optional.of(reason));
    }

    private static QemuInfo qemuWith(String machine, String accelerator, CpuIdentity cpu) {
        return new QemuInfo(QEMU.version(), machine, accelerator, cpu, Optional.empty());
    }

    private static ServerView serverWithCpu(
            ServerName name, long tscKhz, boolean scalesTsc, String... flags) {
        var cpu =
                new CpuIdentity("default", "GenuineIntel", List.of(), tscKhz)
                        .withCapabilities(List.of(flags), scalesTsc);
        return upServer(name, INCARNATION_1, 8192, qemuWith("pc", "kvm", cpu));
    }

    private static ServerView serverWithFlags(ServerName name, String... flags) {
        return serverWithCpu(name, 0, false, flags);
    }

    @Test
    void secureBootInLockstepNeedsSupportOnBothServers() {
        var spec = VmSpec.of(new VmName("web"), 64).withFirmware(Firmware.UEFI_SECURE);
        var capable = upServer(ALPHA, INCARNATION_1, 8192, QEMU.withSecureBootInLockstep());
        var other = upServer(BETA, INCARNATION_1, 8192, QEMU);
        var lockstep = PairPurpose.LOCKSTEP;

        assertThat(PairEligibility.compatibilityRefusal(spec, lockstep, capable, capable))
                .isEmpty();
        assertThat(PairEligibility.compatibilityRefusal(spec, lockstep, capable, other))
                .isPresent();
        assertThat(PairEligibility.compatibilityRefusal(spec, lockstep, other, capable))
                .isPresent();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, PairPurpose.MIGRATION, other, capable))
                .isEmpty();
    }

    @Test
    void tscScalingAllowsMigrationButLockstepNeedsEqualTscRates() {
        var spec = VmSpec.of(new VmName("web"), 64);
        var withSlowerTsc = serverWithCpu(ALPHA, 2100000, false);
        var withScaling = serverWithCpu(BETA, 2400000, true);
        var withoutScaling = serverWithCpu(new ServerName("gamma"), 2400000, false);
        var migration = PairPurpose.MIGRATION;

        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, migration, withSlowerTsc, withScaling))
                .isEmpty();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, migration, withScaling, withSlowerTsc))
                .isPresent();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, PairPurpose.LOCKSTEP, withSlowerTsc, withScaling))
                .isPresent();
        assertThat(
                        PairEligibility.tscScalingRefusal(
                                spec,
                                migration,
                                List.of(withSlowerTsc, withScaling),
                                withSlowerTsc,
                                withScaling))
                .isEmpty();
        assertThat(
                        PairEligibility.tscScalingRefusal(
                                        spec,
                                        migration,
                                        List.of(withSlowerTsc, withScaling, withoutScaling),
                                        withSlowerTsc,
                                        withScaling)
                                .toString())
                .contains("gamma");
    }

    @Test
    void targetMustSupportVmCpuFlags() {
        var spec =
                VmSpec.of(new VmName("web"), 64)
                        .withHardware(
                                Hardware.UNSPECIFIED.withCpuFlagsAndDependencies(
                                        List.of("pcid", "ssbd")));
        var source = serverWithFlags(ALPHA, "pcid", "ssbd", "md-clear");

        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec,
                                PairPurpose.MIGRATION,
                                source,
                                serverWithFlags(BETA, "pcid", "ssbd")))
                .isEmpty();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                        spec,
                                        PairPurpose.MIGRATION,
                                        source,
                                        serverWithFlags(BETA, "pcid"))
                                .toString())
                .contains("flags ssbd");
    }

    @Test
    void rejectsServerWithDifferentQemuVersion() {
        assertThat(
                        refusalExplanation(
                                upServer(ALPHA, INCARNATION_2, 8192),
                                upServer(BETA, INCARNATION_1, 8192, OLDER_QEMU)))
                .contains("beta: has QEMU 9.2.0 but alpha has 11.1.3");
    }

    @Test
    void vmWithHostCpuMigratesOnlyWithinSameQemuMinorVersion() {
        var spec = VmSpec.of(new VmName("web"), 64);
        var source =
                upServer(
                        ALPHA,
                        INCARNATION_2,
                        8192,
                        new QemuInfo(
                                "11.1.3",
                                "pc",
                                "kvm",
                                CpuIdentity.ofModel("host"),
                                Optional.empty()));
        var patchUpgrade =
                upServer(
                        BETA,
                        INCARNATION_1,
                        8192,
                        new QemuInfo(
                                "11.1.4",
                                "pc",
                                "kvm",
                                CpuIdentity.ofModel("host"),
                                Optional.empty()));
        var minorUpgrade =
                upServer(
                        BETA,
                        INCARNATION_1,
                        8192,
                        new QemuInfo(
                                "11.2.0",
                                "pc",
                                "kvm",
                                CpuIdentity.ofModel("host"),
                                Optional.empty()));

        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, PairPurpose.MIGRATION, source, patchUpgrade))
                .isEmpty();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, PairPurpose.MIGRATION, source, minorUpgrade))
                .isPresent();
    }

    @Test
    void newerQemuAcceptsMigrationButNotLockstep() {
        var spec = VmSpec.of(new VmName("web"), 64);
        var newerQemu =
                new QemuInfo("11.2.0", "pc-i440fx-11.2", "kvm", QEMU.cpu(), Optional.empty());
        var olderServer = upServer(ALPHA, INCARNATION_2, 8192);
        var newerServer = upServer(BETA, INCARNATION_1, 8192, newerQemu);

        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, PairPurpose.MIGRATION, olderServer, newerServer))
                .isEmpty();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, PairPurpose.MIGRATION, newerServer, olderServer))
                .isPresent();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                spec, PairPurpose.LOCKSTEP, olderServer, newerServer))
                .isPresent();
    }

    @Test
    void fallsBackToMirrorOnServerWithDifferentQemu() {
        assertThat(
                        decideOnTick(
                                RUNNING,
                                upServer(ALPHA, INCARNATION_2, 8192),
                                upServer(BETA, INCARNATION_1, 8192, OLDER_QEMU)))
                .isEqualTo(
                        Samples.accepted(
                                List.of(
                                        new VmEvent.PairingTried(
                                                NOW,
                                                BETA,
                                                List.of(),
                                                Optional.of(SyncStage.MIRROR))),
                                List.of(new VmAction.Reserve(BETA, EPOCH_8, 0))));
    }

    /**
     * Waiting for the mirror to finish syncing could delay lockstep for a long time. In the state
     * {@code GoingSolo}, the VM disconnects from the mirror.
     */
    @Test
    void abortsMirrorSyncWhenLockstepBecomesPossible() {
        var syncing =
                new Syncing(
                        lockstepVm().withGrantedEpoch(EPOCH_8),
                        ALPHA_REPLICA,
                        BETA_REPLICA,
                        SyncStage.MIRROR,
                        40);
        var incompatibleBeta = upServer(BETA, INCARNATION_1, 8192, OLDER_QEMU);
        var tick = new VmInput.Tick();
        assertThat(
                        VmStateMachine.decide(
                                syncing,
                                context(upServer(ALPHA, INCARNATION_2, 8192), incompatibleBeta),
                                tick))
                .isInstanceOf(Ignored.class);
        var context =
                context(
                        upServer(ALPHA, INCARNATION_2, 8192),
                        incompatibleBeta,
                        upServer(GAMMA, INCARNATION_1, 8192));
        assertThat(VmStateMachine.decide(syncing, context, tick))
                .isInstanceOfSatisfying(
                        Accepted.class,
                        accepted ->
                                assertThat(applyEvents(syncing, accepted.events()))
                                        .isInstanceOf(GoingSolo.class));
    }

    @Test
    void choosesNextServerWithMatchingQemu() {
        assertThat(
                        decideOnTick(
                                RUNNING,
                                upServer(ALPHA, INCARNATION_2, 8192),
                                upServer(BETA, INCARNATION_1, 8192, OLDER_QEMU),
                                upServer(GAMMA, INCARNATION_1, 4096)))
                .isEqualTo(
                        Samples.accepted(
                                List.of(new VmEvent.PairingTried(NOW, GAMMA, List.of())),
                                List.of(
                                        new VmAction.Reserve(
                                                GAMMA, EPOCH_8, Samples.SECONDARY_MIB))));
    }

    @Test
    void rejectsDifferentMachineType() {
        var betaQemu = qemuWith("pc-q35-11.1", QEMU.accelerator(), QEMU.cpu());
        assertThat(
                        refusalExplanation(
                                upServer(ALPHA, INCARNATION_2, 8192),
                                upServer(BETA, INCARNATION_1, 8192, betaQemu)))
                .contains("pc-q35-11.1 but alpha uses pc-i440fx-11.1");
    }

    @Test
    void rejectsDifferentAccelerator() {
        var betaQemu = qemuWith(QEMU.machine(), "tcg", QEMU.cpu());
        assertThat(
                        refusalExplanation(
                                upServer(ALPHA, INCARNATION_2, 8192),
                                upServer(BETA, INCARNATION_1, 8192, betaQemu)))
                .contains("beta: uses accelerator tcg but alpha uses kvm");
    }

    /**
     * Both servers are configured with CPU model "host", and each has passed its own lockstep
     * self-test.
     */
    @Test
    void rejectsDifferentHostCpu() {
        var alphaQemu =
                qemuWith(QEMU.machine(), "kvm", CpuIdentity.ofModel("host (AMD EPYC 9354)"));
        var betaQemu =
                qemuWith(QEMU.machine(), "kvm", CpuIdentity.ofModel("host (Intel Xeon Gold 6130)"));
        assertThat(
                        refusalExplanation(
                                upServer(ALPHA, INCARNATION_2, 8192, alphaQemu),
                                upServer(BETA, INCARNATION_1, 8192, betaQemu)))
                .contains(
                        "beta: uses CPU model host (Intel Xeon Gold 6130) but alpha uses host (AMD EPYC 9354)");
    }

    @Test
    void rejectsTargetWithUnverifiedQemu() {
        assertThat(
                        refusalExplanation(
                                upServer(ALPHA, INCARNATION_2, 8192),
                                upServer(
                                        BETA,
                                        INCARNATION_1,
                                        8192,
                                        unverifiedQemu("self-test failed"))))
                .contains("beta: self-test failed");
    }

    /**
     * No memory is reserved for a secondary until the VM's current server has passed the lockstep
     * self-test.
     */
    @Test
    void rejectsSourceWithUnverifiedQemu() {
        assertThat(
                        refusalExplanation(
                                upServer(
                                        ALPHA,
                                        INCARNATION_2,
                                        8192,
                                        unverifiedQemu("self-test failed")),
                                upServer(BETA, INCARNATION_1, 8192)))
                .contains("alpha: the VM is running there, but self-test failed");
    }

    @Test
    void waitsForServerToReportQemuVersion() {
        var initializing =
                new ServerView(
                        BETA,
                        INCARNATION_1,
                        true,
                        true,
                        false,
                        false,
                        false,
                        8192,
                        8192,
                        Optional.empty(),
                        Optional.empty());
        assertThat(decideOnTick(RUNNING, upServer(ALPHA, INCARNATION_2, 8192), initializing))
                .as("records the reason but takes no action")
                .isInstanceOfSatisfying(
                        Accepted.class, accepted -> assertThat(accepted.actions()).isEmpty());
        assertThat(refusalExplanation(upServer(ALPHA, INCARNATION_2, 8192), initializing))
                .contains("beta: the server has not reported its QEMU version");
        var view = context(upServer(ALPHA, INCARNATION_2, 8192), initializing).view();
        assertThat(view.isAnotherServerInitializing(ALPHA))
                .as("a shutdown of alpha waits for beta")
                .isTrue();
        assertThat(view.isAnotherServerInitializing(BETA)).isFalse();
    }

    @Test
    void differentCpuVendorsAllowOnlyMirroring() {
        var intel =
                upServer(
                        ALPHA,
                        INCARNATION_2,
                        8192,
                        qemuWith(
                                QEMU.machine(),
                                "kvm",
                                new CpuIdentity("default", "GenuineIntel", List.of(), 0)));
        var amd =
                upServer(
                        BETA,
                        INCARNATION_1,
                        8192,
                        qemuWith(
                                QEMU.machine(),
                                "kvm",
                                new CpuIdentity("default", "AuthenticAMD", List.of(), 0)));

        assertThat(refusalExplanation(intel, amd))
                .contains("beta: has CPU vendor AuthenticAMD but alpha has GenuineIntel");
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                VmSpec.of(new VmName("web"), 64),
                                PairPurpose.MIGRATION,
                                intel,
                                amd))
                .isPresent();
        assertThat(
                        PairEligibility.compatibilityRefusal(
                                VmSpec.of(new VmName("web"), 64), PairPurpose.MIRROR, intel, amd))
                .isEmpty();
    }
}
