package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests which VMs can run at protection level SYSTEM (lockstep), and the warning about untested
 * configurations.
 */
class VmLevelsTest {
    /** Returns a spec with {@code deviceCount} each of CPUs, disks and NICs. */
    private static VmSpec lockstepSpec(
            int deviceCount, DiskKind kind, ServerName... allowedServers) {
        var disk = new DiskSpec("root", kind, Optional.of("/srv/web.raw"), "raw", 0);
        var nic = new NicSpec("br0", "52:54:00:00:00:01", Optional.empty());
        return VmSpec.of(WEB, MEMORY_MIB)
                .withCpus(deviceCount)
                .withDisks(Collections.nCopies(deviceCount, disk))
                .withNics(Collections.nCopies(deviceCount, nic))
                .withLevel(ProtectionLevel.SYSTEM)
                .withPlacement(new Placement(List.of(allowedServers), List.of(), List.of()))
                .withPriority(0);
    }

    @Test
    void onlyChangeThatIntroducesSecureBootInLockstepNeedsCapableServer() {
        var view = BOTH_SERVERS_UP.view();
        var spec = lockstepSpec(1, DiskKind.MIRRORED).withFirmware(Firmware.UEFI_SECURE);

        assertThat(VmLevels.checkChange(spec, spec.withCpus(2), view)).isEmpty();
        assertThat(VmLevels.checkChange(spec.withFirmware(Firmware.UEFI), spec, view)).isPresent();
        assertThat(VmLevels.checkChange(spec.withLevel(ProtectionLevel.COMPONENT), spec, view))
                .isPresent();
    }

    @Test
    void lockstepRequiresMirroredDisksAndTwoServers() {
        assertThat(VmLevels.unsupportedReason(lockstepSpec(1, DiskKind.MIRRORED, ALPHA, BETA)))
                .isEmpty();
        assertThat(VmLevels.unsupportedReason(lockstepSpec(1, DiskKind.LOCAL)))
                .hasValueSatisfying(reason -> assertThat(reason).contains("disk 'root' is LOCAL"));
        assertThat(VmLevels.unsupportedReason(lockstepSpec(1, DiskKind.MIRRORED, ALPHA)))
                .hasValueSatisfying(reason -> assertThat(reason).contains("lists only alpha"));
    }

    @Test
    void warnsAboutMoreThanFourCpusOrTwoDisksOrNics() {
        assertThat(explanation(lockstepSpec(2, DiskKind.MIRRORED))).doesNotContain("tested");
        assertThat(explanation(lockstepSpec(3, DiskKind.MIRRORED)))
                .startsWith("Running on server alpha")
                .contains("has 3 disks and 3 NICs");
        assertThat(explanation(lockstepSpec(5, DiskKind.MIRRORED))).contains("5 CPUs");
        assertThat(
                        explanation(
                                lockstepSpec(3, DiskKind.MIRRORED)
                                        .withLevel(ProtectionLevel.RESTART)))
                .doesNotContain("tested");
    }

    private static String explanation(VmSpec spec) {
        var vm =
                Vm.create(spec, DesiredState.RUNNING, Epoch.NONE)
                        .withGrantedEpoch(ALPHA_REPLICA.epoch());
        return VmExplanation.of(new Running(vm, ALPHA_REPLICA), BOTH_SERVERS_UP.view());
    }
}
