package dev.belay.decision.vm.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.DeviceIdentity;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.placement.PluggableDevices;
import dev.belay.decision.vm.placement.PluggableLayout;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.spec.DeviceCounts;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HotplugsTest {
    private static final VmDecisionContext CONTEXT = Samples.BOTH_SERVERS_UP.pluggingDevices(true);
    private static final VmInput TICK = new VmInput.Tick();
    private static final DiskSpec DISK =
            new DiskSpec("extra", DiskKind.MIRRORED, Optional.empty(), "raw", 8);
    private static final NicSpec NIC = new NicSpec("br0", "52:54:00:00:00:02", Optional.empty());
    private static final VmSpec SPEC =
            Samples.MIRROR_SPEC.withHardware(Hardware.UNSPECIFIED.withMaxCpus(Optional.of(8)));
    private static final VmSpec LARGER = withDisk(SPEC, DISK).withNics(List.of(NIC)).withCpus(8);
    private static final Present MIRRORED =
            new VmState.Running(
                    vm(SPEC).withMirror(Samples.BETA_REPLICA).withUpToDateDisksOn(Samples.ALPHA),
                    Samples.ALPHA_REPLICA);
    private static final VmInput SOLO =
            new VmInput.SoloStarted(Samples.ALPHA_REPLICA, Samples.BETA_REPLICA, List.of());

    private static Vm vm(VmSpec spec) {
        return Vm.create(spec, DesiredState.RUNNING, Epoch.NONE)
                .withGrantedEpoch(Samples.EPOCH_8)
                .withGuestRunRecorded();
    }

    private static VmSpec withDisk(VmSpec spec, DiskSpec disk) {
        return spec.withDisks(Stream.concat(spec.disks().stream(), Stream.of(disk)).toList());
    }

    private static Present after(VmDecisionContext context, Present state, VmInput... inputs) {
        var result = state;
        for (var input : inputs) {
            if (VmStateMachine.decide(result, context, input)
                    instanceof Decision.Accepted<VmEvent, VmAction>(var events, _)) {
                result = (Present) Samples.applyEvents(result, events);
            }
        }
        return result;
    }

    private static VmInput change(Present state, VmSpec spec) {
        return new VmInput.ChangeOrDefer(spec, state.vm().requestedSpec());
    }

    private static Present plugging() {
        return after(CONTEXT, MIRRORED, change(MIRRORED, LARGER), TICK, SOLO);
    }

    private static VmInput report(long attempt, VmSpec present, String failure) {
        return new VmInput.DevicesPlugged(
                Samples.ALPHA_REPLICA, attempt, DeviceCounts.of(present), failure);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void specGetsDevicesInTheCommitThatDropsThePeer(boolean isLockstep) {
        var level = isLockstep ? ProtectionLevel.SYSTEM : ProtectionLevel.RESTART;
        Present paired =
                isLockstep
                        ? new VmState.Lockstep(
                                vm(SPEC.withLevel(level))
                                        .withUpToDateDisksOn(Samples.ALPHA, Samples.BETA),
                                Samples.ALPHA_REPLICA,
                                Samples.BETA_REPLICA)
                        : MIRRORED;
        var requested =
                after(CONTEXT, paired, change(paired, LARGER.withLevel(level).withMemoryMiB(2048)));
        assertThat(requested.spec()).isEqualTo(paired.spec());

        var begun = after(CONTEXT, requested, TICK);

        assertThat(begun.spec()).isEqualTo(LARGER.withLevel(level));
        assertThat(begun.vm().requestedSpec().memoryMiB()).isEqualTo(2048);
        assertThat(begun.vm().upToDateServers()).containsExactly(Samples.ALPHA);
        assertThat(after(CONTEXT, begun, SOLO, TICK, TICK))
                .as("it gets no peer before the report")
                .isInstanceOf(VmState.Running.class);
    }

    @Test
    void reportRecordsTheDiskAsUsedAndEndsTheWait() {
        assertThat(plugging().vm().diskHistory().newDiskNames()).containsExactly("extra");
        assertThat(after(CONTEXT, plugging(), report(0, SPEC, "outdated"))).isEqualTo(plugging());

        var done = after(CONTEXT, plugging(), report(1, LARGER, ""));

        assertThat(done.vm().diskHistory().newDiskNames()).isEmpty();
        assertThat(done.vm().pendingChange()).isEmpty();
        assertThat(
                        after(
                                        CONTEXT,
                                        new VmState.Running(
                                                plugging().vm().withPairingAttempts(3, List.of()),
                                                Samples.ALPHA_REPLICA),
                                        report(1, LARGER, ""))
                                .vm()
                                .pairingAttempts()
                                .failures())
                .as("the failures that would delay its next pair")
                .isZero();
        assertThat(done.vm().isChangingHardware()).isFalse();
    }

    @Test
    void failedDeviceIsPendingAndNotTriedAgainForAnotherChange() {
        var withoutDisk = LARGER.withDisks(SPEC.disks());
        var failed = after(CONTEXT, plugging(), report(1, withoutDisk, "no space"));

        assertThat(failed.spec()).isEqualTo(withoutDisk);
        assertThat(failed.vm().requestedSpec()).isEqualTo(LARGER);
        assertThat(failed.vm().diskHistory().orphanedDisks()).isEmpty();
        var running = new VmState.Running(failed.vm(), Samples.ALPHA_REPLICA);
        assertThat(
                        after(CONTEXT, running, change(running, LARGER.withPriority(1)))
                                .vm()
                                .hotplug()
                                .isRequested())
                .isFalse();
        assertThat(
                        after(
                                        CONTEXT,
                                        running,
                                        change(running, withDisk(withoutDisk, DISK.withSizeMiB(4))))
                                .vm()
                                .hotplug()
                                .isRequested())
                .isTrue();
    }

    @Test
    void waitsWhileTheSecondCopyIsNeededOrCouldNotReturn() {
        var requested = after(CONTEXT, MIRRORED, change(MIRRORED, LARGER));
        var job =
                new VmInput.BeginDiskJob(
                        new DiskJob(DiskJob.Kind.BACKUP, Samples.BETA_REPLICA, Samples.NOW));
        var borrowing =
                new VmState.Running(
                        requested
                                .vm()
                                .withDiskState(
                                        new Vm.DiskState(
                                                Set.of(Samples.BETA),
                                                requested.vm().diskHistory())),
                        Samples.ALPHA_REPLICA);

        for (var waiting :
                List.of(
                        after(Samples.FAILOVER_DISARMED, requested, TICK),
                        after(Samples.EVACUATING_ALPHA, requested, TICK),
                        after(Samples.EVACUATING_BETA, requested, TICK),
                        after(CONTEXT, requested, job, TICK),
                        after(CONTEXT, borrowing, TICK))) {
            assertThat(waiting.spec()).isEqualTo(SPEC);
            assertThat(Hotplugs.plannedSpec(waiting.vm())).isEqualTo(LARGER);
        }
    }

    @Test
    void overlappingJobsCannotDelayDevicesForever() {
        var job =
                new VmInput.BeginDiskJob(
                        new DiskJob(DiskJob.Kind.BACKUP, Samples.BETA_REPLICA, Samples.NOW));
        var requested = after(CONTEXT, MIRRORED, change(MIRRORED, LARGER));

        assertThat(
                        DiskJobConflicts.jobRejectionReason(
                                after(CONTEXT, requested, job), CONTEXT.view()))
                .get()
                .asString()
                .contains("addition of devices");
        var betweenJobs = after(CONTEXT, requested, job, new VmInput.DiskJobFinished(job.job()));
        assertThat(DiskJobAdmission.rejectionReason(betweenJobs, CONTEXT.view()))
                .get()
                .asString()
                .contains("addition of devices");
        assertThat(DiskJobAdmission.rejectionReason(MIRRORED, CONTEXT.view())).isEmpty();
        assertThat(DiskJobConflicts.jobRejectionReason(requested, CONTEXT.view())).isEmpty();
        assertThat(
                        DiskJobConflicts.jobRejectionReason(
                                after(CONTEXT, MIRRORED, job), CONTEXT.view()))
                .isEmpty();
    }

    @Test
    void devicesStayPendingUntilAllNodesCanPlug() {
        var pending = after(Samples.BOTH_SERVERS_UP, MIRRORED, change(MIRRORED, LARGER));

        assertThat(after(CONTEXT, pending, TICK).spec()).isEqualTo(SPEC);
    }

    @Test
    void explainsEachDeviceThatNeedsRestart() {
        var uefi = SPEC.withFirmware(Firmware.UEFI);
        var detached =
                after(
                                CONTEXT,
                                new VmState.Stopped(vm(LARGER).withUpToDateDisksOn(Samples.ALPHA)),
                                new VmInput.ChangeSpec(SPEC))
                        .vm();
        var renamed = SPEC.withDisks(List.of(DISK));

        assertThat(explain(vm(SPEC), withDisk(SPEC, DISK.withPath("/base.raw"))))
                .contains("it has an image");
        assertThat(explain(vm(SPEC), withDisk(SPEC, DISK.withFastPath(true)))).contains("fastPath");
        assertThat(explain(vm(SPEC), renamed)).contains("it replaces another device");
        assertThat(explain(vm(SPEC), withDisk(SPEC, DISK).withBootOrder(List.of("extra"))))
                .isEmpty();
        assertThat(explain(vm(SPEC), SPEC.withCpus(9))).contains("maxCpus 8");
        assertThat(explain(vm(Samples.SPEC), withDisk(Samples.SPEC, DISK)))
                .contains("first mirrored disk");
        assertThat(explain(vm(uefi), withDisk(uefi, DISK))).contains("--hotplug");
        assertThat(explain(detached, withDisk(SPEC, DISK))).contains("it was attached before");
    }

    private static String explain(Vm vm, VmSpec requested) {
        return String.join(" ", PluggableDevices.explainOthers(vm, vm.spec(), requested));
    }

    @Test
    void fileWithPendingAndPluggedDisksChangesNothingTheSecondTime() {
        var file =
                withDisk(
                        withDisk(
                                SPEC,
                                new DiskSpec(
                                        "slow",
                                        DiskKind.MIRRORED,
                                        Optional.empty(),
                                        "raw",
                                        8,
                                        false,
                                        DiskBus.SATA)),
                        DISK);
        var pending =
                PluggableLayout.arrange(
                        DeviceIdentity.resolve(file, SPEC, _ -> ""), file, SPEC, SPEC);
        var running = PluggableDevices.addTo(vm(SPEC), SPEC, pending);

        assertThat(running.disks()).extracting(DiskSpec::name).containsExactly("root", "extra");
        assertThat(
                        PluggableLayout.arrange(
                                DeviceIdentity.resolve(file, pending, _ -> ""),
                                file,
                                pending,
                                running))
                .isEqualTo(pending);
    }

    @Test
    void undoingPendingRemovalMovesNoDevice() {
        var running =
                withDisk(SPEC, DISK)
                        .withFirmware(Firmware.UEFI)
                        .withResolvedHardware(
                                SPEC.hardware()
                                        .withTpm(Optional.of(true))
                                        .withHotplug(Optional.of(true)));
        var pending = running.withDisks(List.of(SPEC.disks().getFirst(), DiskSpec.TPM_STATE));

        assertThat(
                        PluggableLayout.arrange(
                                DeviceIdentity.resolve(running, pending, _ -> ""),
                                running,
                                pending,
                                running))
                .isEqualTo(running);
    }

    @Test
    void healthCheckOfNewNicTakesEffectWithIt() {
        var checked = LARGER.withHealthCheck(Optional.of(Samples.SSH_CHECK));

        var done =
                after(
                        CONTEXT,
                        MIRRORED,
                        change(MIRRORED, checked),
                        TICK,
                        SOLO,
                        report(1, LARGER, ""));

        assertThat(done.spec()).isEqualTo(checked);
        assertThat(done.vm().pendingChange()).isEmpty();
    }

    @Test
    void newDiskOfUefiVmFollowsItsTpmAndSitsOnTheBridge() {
        var current =
                SPEC.withFirmware(Firmware.UEFI)
                        .withResolvedHardware(
                                SPEC.hardware()
                                        .withTpm(Optional.of(true))
                                        .withHotplug(Optional.of(true)));
        var file = current.withDisks(List.of(SPEC.disks().getFirst(), DISK, DiskSpec.TPM_STATE));

        var arranged =
                PluggableLayout.arrange(
                        DeviceIdentity.resolve(file, current, _ -> ""), file, current, current);

        assertThat(arranged.disks()).startsWith(current.disks().toArray(DiskSpec[]::new));
        assertThat(arranged.slots()).isEqualTo(Map.of("disks[2]", 16));
        assertThat(PluggableDevices.addTo(vm(current), current, arranged)).isEqualTo(arranged);
        assertThat(
                        PluggableLayout.keepOrder(
                                DeviceIdentity.resolve(file, arranged, _ -> ""), arranged))
                .as("the same file changes nothing later")
                .isEqualTo(arranged);
    }
}
