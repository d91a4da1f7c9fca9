package dev.belay.decision.vm.placement;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests the detection of VMs that use the same disk file. */
class ResourceConflictsTest {
    private static final VmName OTHER_VM = new VmName("other");

    private static Vm vmWithLocalDisk(VmName name, String server) {
        var disk = new DiskSpec("data", DiskKind.LOCAL, Optional.of("/srv/data.raw"), "raw", 0);
        return Vm.create(
                        VmSpec.of(name, 128).withDisks(List.of(disk)),
                        DesiredState.RUNNING,
                        Epoch.NONE)
                .withUpToDateDisksOn(new ServerName(server));
    }

    @Test
    void sameLocalDiskPathConflictsOnlyOnSameServer() {
        var vm = vmWithLocalDisk(new VmName("own"), "alpha");

        assertThat(ResourceConflicts.findVmUsingDisksOf(vm, List.of(otherVmWithDiskOn("bravo"))))
                .isEmpty();
        assertThat(ResourceConflicts.findVmUsingDisksOf(vm, List.of(otherVmWithDiskOn("alpha"))))
                .contains(OTHER_VM);
    }

    private static Waiting otherVmWithDiskOn(String server) {
        return new Waiting(vmWithLocalDisk(OTHER_VM, server), List.of());
    }

    @Test
    void pathsConflictOnlyIfEqualAfterNormalization() {
        var spec = vmWithLocalDisk(new VmName("own"), "alpha").spec();
        for (var path : List.of("/srv//./data.raw", "/../tmp/../srv/data.raw", "/srv/x/data.raw")) {
            var otherSpec =
                    VmSpec.of(OTHER_VM, 128)
                            .withDisks(List.of(spec.disks().getFirst().withPath(path)));
            assertThat(
                            ResourceConflicts.validate(
                                    spec,
                                    List.of(ResourceConflicts.VmResources.of(otherSpec)),
                                    VmName::value))
                    .as(path)
                    .hasSize(path.contains("/x/") ? 0 : 1);
        }
    }

    @Test
    void diskConflictDoesNotNameHiddenVm() {
        var spec = vmWithLocalDisk(new VmName("own"), "alpha").spec();
        var hidden =
                ResourceConflicts.VmResources.of(
                        vmWithLocalDisk(new VmName("payroll"), "alpha").spec());

        assertThat(ResourceConflicts.validate(spec, List.of(hidden), _ -> "another VM").toString())
                .contains("another VM already uses")
                .doesNotContain("payroll");
    }
}
