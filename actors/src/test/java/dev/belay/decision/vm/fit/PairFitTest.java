package dev.belay.decision.vm.fit;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.OTHER_QEMU;
import static dev.belay.decision.Samples.QEMU;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.paired;
import static dev.belay.decision.Samples.view;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Qemu;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.decision.vm.words.Explanation.Protection;
import dev.belay.model.Hardware;
import dev.belay.model.PairPurpose;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which QEMUs run a VM in lockstep. It runs on alpha; beta has more room than gamma. */
class PairFitTest {
    private static final Running RUNNING = new Running(paired(), RIGHT);

    /** Meanwhile beta has a copy of its disks: for that any QEMU will do. */
    private static final Running MIRRORED =
            new Running(paired().at(E8).mirroredBy(SECONDARY).newestOn(ALPHA), RIGHT);

    private static Decision<VmEvent, VmAction> looks(Running state, ServerView... servers) {
        return VmLife.decide(state, context(servers), new VmInput.Tick());
    }

    /** What the VM says when it finds no second server. */
    private static String why(ServerView... servers) {
        var found = looks(MIRRORED, servers);
        assertThat(found).isInstanceOf(Accepted.class);
        var events = ((Accepted<VmEvent, VmAction>) found).events();
        var state = after(MIRRORED, events);
        // It goes on where it is, and does not say the same again.
        assertThat(state).isInstanceOf(Running.class);
        assertThat(looks((Running) state, servers)).isInstanceOf(Ignored.class);
        var view = context(servers).view();
        assertThat(Explanation.protection(state, view)).isEqualTo(Protection.DEGRADED);
        return Explanation.of(state, view);
    }

    private static Qemu unproven(String why) {
        return new Qemu(
                QEMU.version(), QEMU.machine(), QEMU.accelerator(), QEMU.cpu(), Optional.of(why));
    }

    private static Qemu like(String machine, String accelerator, String cpu) {
        return new Qemu(QEMU.version(), machine, accelerator, cpu, Optional.empty());
    }

    private static ServerView withCpu(ServerName name, String details) {
        return view(name, I1, 8192, like("pc", "kvm", "default; vendor GenuineIntel; " + details));
    }

    @Test
    void onlyAMigrationToATargetThatScalesMayChangeTheClockRate() {
        var spec = VmSpec.of(new VmName("web"), 64);
        var slow = withCpu(ALPHA, "TSC 2100000 kHz");
        var scaling = withCpu(BETA, "TSC 2400000 kHz; TSC scaling");
        var fixed = withCpu(new ServerName("gamma"), "TSC 2400000 kHz");
        var migration = PairPurpose.MIGRATION;

        assertThat(PairFit.second(spec, migration, slow, scaling)).isEmpty();
        assertThat(PairFit.second(spec, migration, scaling, slow)).isPresent();
        assertThat(PairFit.second(spec, PairPurpose.LOCKSTEP, slow, scaling)).isPresent();
        assertThat(PairFit.unsafeScaling(spec, migration, List.of(slow, scaling), slow, scaling))
                .isEmpty();
        assertThat(
                        PairFit.unsafeScaling(
                                        spec,
                                        migration,
                                        List.of(slow, scaling, fixed),
                                        slow,
                                        scaling)
                                .toString())
                .contains("gamma");
    }

    @Test
    void aTargetNeedsTheVmsCpuFlags() {
        var spec =
                VmSpec.of(new VmName("web"), 64)
                        .withHardware(Hardware.LEGACY.withFlags(List.of("pcid", "ssbd")));
        var source = withCpu(ALPHA, "flags pcid ssbd md-clear");

        assertThat(
                        PairFit.second(
                                spec,
                                PairPurpose.MIGRATION,
                                source,
                                withCpu(BETA, "flags pcid ssbd")))
                .isEmpty();
        assertThat(
                        PairFit.second(
                                        spec,
                                        PairPurpose.MIGRATION,
                                        source,
                                        withCpu(BETA, "flags pcid"))
                                .toString())
                .contains("flags ssbd");
    }

    @Test
    void aServerWithAnotherQemuIsNotChosen() {
        assertThat(why(view(ALPHA, I2, 8192), view(BETA, I1, 8192, OTHER_QEMU)))
                .contains("beta: has QEMU 9.2.0 but alpha has 11.1.3");
    }

    @Test
    void withTheHostsCpuAVmMigratesOnlyToAPatchRelease() {
        var spec = VmSpec.of(new VmName("web"), 64);
        var source =
                view(ALPHA, I2, 8192, new Qemu("11.1.3", "pc", "kvm", "host", Optional.empty()));
        var patch = view(BETA, I1, 8192, new Qemu("11.1.4", "pc", "kvm", "host", Optional.empty()));
        var minor = view(BETA, I1, 8192, new Qemu("11.2.0", "pc", "kvm", "host", Optional.empty()));

        assertThat(PairFit.second(spec, PairPurpose.MIGRATION, source, patch)).isEmpty();
        assertThat(PairFit.second(spec, PairPurpose.MIGRATION, source, minor)).isPresent();
    }

    @Test
    void aNewerQemuAcceptsAMigrationButNoSecondary() {
        var spec = VmSpec.of(new VmName("web"), 64);
        var next = new Qemu("11.2.0", "pc-i440fx-11.2", "kvm", QEMU.cpu(), Optional.empty());
        var older = view(ALPHA, I2, 8192);
        var newer = view(BETA, I1, 8192, next);

        assertThat(PairFit.second(spec, PairPurpose.MIGRATION, older, newer)).isEmpty();
        assertThat(PairFit.second(spec, PairPurpose.MIGRATION, newer, older)).isPresent();
        assertThat(PairFit.second(spec, PairPurpose.LOCKSTEP, older, newer)).isPresent();
    }

    @Test
    void aServerWithAnotherQemuGetsItsDisksMeanwhile() {
        assertThat(looks(RUNNING, view(ALPHA, I2, 8192), view(BETA, I1, 8192, OTHER_QEMU)))
                .isEqualTo(
                        Samples.accepted(
                                List.of(
                                        new VmEvent.PairingTried(
                                                AT,
                                                BETA,
                                                List.of(),
                                                Optional.of(CopyStage.MIRROR))),
                                List.of(new VmAction.Reserve(BETA, E8, 0))));
    }

    /** Filling the disks of a third server may take long. */
    @Test
    void thatIsGivenUpForOneThatCanRunItInLockstep() {
        var raising = new Copying(paired().at(E8), RIGHT, SECONDARY, CopyStage.MIRROR, 40);
        var other = view(BETA, I1, 8192, OTHER_QEMU);
        var tick = new VmInput.Tick();
        assertThat(VmLife.decide(raising, context(view(ALPHA, I2, 8192), other), tick))
                .isInstanceOf(Ignored.class);
        var now = context(view(ALPHA, I2, 8192), other, view(GAMMA, I1, 8192));
        assertThat(VmLife.decide(raising, now, tick))
                .isInstanceOfSatisfying(
                        Accepted.class,
                        ended ->
                                assertThat(after(raising, ended.events()))
                                        .isInstanceOf(GoingSolo.class));
    }

    @Test
    void theNextServerWithTheSameIsChosen() {
        assertThat(
                        looks(
                                RUNNING,
                                view(ALPHA, I2, 8192),
                                view(BETA, I1, 8192, OTHER_QEMU),
                                view(GAMMA, I1, 4096)))
                .isEqualTo(
                        Samples.accepted(
                                List.of(new VmEvent.PairingTried(AT, GAMMA, List.of())),
                                List.of(new VmAction.Reserve(GAMMA, E8, 2 * MEMORY))));
    }

    @Test
    void theMachineMustBeTheSameToo() {
        var other = like("pc-q35-11.1", QEMU.accelerator(), QEMU.cpu());
        assertThat(why(view(ALPHA, I2, 8192), view(BETA, I1, 8192, other)))
                .contains("pc-q35-11.1 but alpha uses pc-i440fx-11.1");
    }

    @Test
    void theAcceleratorMustBeTheSameToo() {
        var other = like(QEMU.machine(), "tcg", QEMU.cpu());
        assertThat(why(view(ALPHA, I2, 8192), view(BETA, I1, 8192, other)))
                .contains("beta: uses accelerator tcg but alpha uses kvm");
    }

    /** Both are configured alike; each proved it with itself. */
    @Test
    void theServersOwnCpuMustBeTheSameToo() {
        var one = like(QEMU.machine(), "kvm", "host (AMD EPYC 9354)");
        var other = like(QEMU.machine(), "kvm", "host (Intel Xeon Gold 6130)");
        assertThat(why(view(ALPHA, I2, 8192, one), view(BETA, I1, 8192, other)))
                .contains(
                        "beta: uses CPU model host (Intel Xeon Gold 6130) but alpha uses host (AMD EPYC 9354)");
    }

    @Test
    void anUnprovenQemuIsNotChosen() {
        assertThat(why(view(ALPHA, I2, 8192), view(BETA, I1, 8192, unproven("it broke"))))
                .contains("beta: it broke");
    }

    /** One that waits for the word of its own server asks nobody else for memory. */
    @Test
    void anUnprovenQemuIsNotRaisedEither() {
        assertThat(why(view(ALPHA, I2, 8192, unproven("it broke")), view(BETA, I1, 8192)))
                .contains("alpha: the VM is running there, but it broke");
    }

    @Test
    void whatIsNotToldYetIsWaitedFor() {
        var silent =
                new ServerView(
                        BETA,
                        I1,
                        true,
                        true,
                        false,
                        false,
                        false,
                        8192,
                        8192,
                        Optional.empty(),
                        Optional.empty());
        assertThat(looks(RUNNING, view(ALPHA, I2, 8192), silent))
                .as("with nothing but words")
                .isInstanceOfSatisfying(
                        Accepted.class, waits -> assertThat(waits.actions()).isEmpty());
        assertThat(why(view(ALPHA, I2, 8192), silent))
                .contains("beta: the server has not reported its QEMU version");
        var view = context(view(ALPHA, I2, 8192), silent).view();
        assertThat(view.isAnotherNew(ALPHA)).as("a server that is shut down waits for it").isTrue();
        assertThat(view.isAnotherNew(BETA)).isFalse();
    }

    @Test
    void intelAndAmdAreUnlikeWhateverTheModel() {
        var intel =
                view(ALPHA, I2, 8192, like(QEMU.machine(), "kvm", "default; vendor GenuineIntel"));
        var amd = view(BETA, I1, 8192, like(QEMU.machine(), "kvm", "default; vendor AuthenticAMD"));

        assertThat(why(intel, amd))
                .contains("beta: has CPU vendor AuthenticAMD but alpha has GenuineIntel");
        assertThat(
                        PairFit.second(
                                VmSpec.of(new VmName("web"), 64),
                                PairPurpose.MIGRATION,
                                intel,
                                amd))
                .isPresent();
        assertThat(PairFit.second(VmSpec.of(new VmName("web"), 64), PairPurpose.MIRROR, intel, amd))
                .isEmpty();
    }
}
