package dev.belay.decision.vm.placement;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that a VM's devices keep their slots (bus positions), MAC addresses and boot order when
 * its specification changes.
 */
class DeviceIdentityTest {
    private static final VmSpec NO_DEVICES = VmSpec.of(new VmName("web"), 64);

    /**
     * Returns a spec with one device per name. A name's prefix selects the type: "br" for a NIC on
     * that bridge, "cd" for a CD-ROM drive, "sata" for a SATA disk, and anything else for a virtio
     * disk.
     */
    private static VmSpec specWith(String... names) {
        return NO_DEVICES
                .withNics(
                        Stream.of(names)
                                .filter(name -> name.startsWith("br"))
                                .map(name -> new NicSpec(name, "", Optional.empty()))
                                .toList())
                .withCdroms(
                        Stream.of(names)
                                .filter(name -> name.startsWith("cd"))
                                .map(name -> new CdromSpec(name, Optional.empty()))
                                .toList())
                .withDisks(
                        Stream.of(names)
                                .filter(name -> !name.matches("(br|cd).*"))
                                .map(name ->
                                        new DiskSpec(
                                                name,
                                                DiskKind.MIRRORED,
                                                Optional.empty(),
                                                "raw",
                                                8,
                                                false,
                                                name.startsWith("sata")
                                                        ? DiskBus.SATA
                                                        : DiskBus.VIRTIO))
                                .toList());
    }

    private static VmSpec applyChange(VmSpec current, VmSpec requested) {
        var resolved = DeviceIdentity.resolve(requested, current, number -> "mac" + number);
        assertThat(DeviceIdentity.validate(resolved, current)).isEmpty();
        return resolved;
    }

    private static Map<String, Integer> slots(VmSpec spec) {
        return Slots.devices(spec).stream()
                .collect(Collectors.toMap(Slots.Device::id, device -> device.slotIn(spec)));
    }

    private static String warningsForChange(VmSpec current, VmSpec requested) {
        return String.join(
                " ", DeviceIdentity.warnings(requested, applyChange(current, requested), current));
    }

    @Test
    void newVmUsesDefaultLayoutWithoutStoringSlotsOrBootOrder() {
        var vm = applyChange(NO_DEVICES, specWith("sata0", "data", "cd0", "br0", "br0"));

        assertThat(slots(vm))
                .isEqualTo(Map.of("sata0", 0, "data", 1, "cd0", 1, "mac0", 0, "mac1", 1));
        assertThat(vm.slots()).isEmpty();
        assertThat(vm.bootOrder()).isEmpty();
    }

    @Test
    void reattachedBootDiskRegainsSlotAndBootOrder() {
        var vm = specWith("root", "data");
        var reattached = applyChange(applyChange(vm, specWith("data")), specWith("data", "root"));

        assertThat(warningsForChange(vm, specWith("data"))).contains("'root' is detached");
        assertThat(slots(reattached)).isEqualTo(slots(vm));
        assertThat(BootOrder.bootDiskName(reattached)).contains("root");
    }

    @Test
    void bootDiskChangesOnlyWhenDisksAreReplacedOrReordered() {
        var vm = specWith("root", "data");

        assertThat(warningsForChange(vm, specWith("root", "data", "new"))).isEmpty();
        assertThat(warningsForChange(vm, specWith("new", "root", "data"))).contains("still 'root'");
        assertThat(warningsForChange(vm, specWith("new", "data"))).contains("now 'new'");
        assertThat(warningsForChange(vm, specWith("data", "root"))).contains("now 'data'");
    }

    @Test
    void addedNicReusesMacOfRemovedNic() {
        var vm = applyChange(NO_DEVICES, specWith("br0", "br0"));
        var secondNic = vm.nics().getLast();
        var afterRemoval = applyChange(vm, vm.withNics(List.of(secondNic)));

        var afterAddition =
                applyChange(
                        afterRemoval,
                        afterRemoval.withNics(List.of(secondNic, secondNic.withMac(""))));

        assertThat(afterAddition.nics()).map(NicSpec::mac).containsExactly("mac1", "mac0");
        assertThat(slots(afterAddition)).isEqualTo(slots(vm));
    }

    @Test
    void keepsMacOnBridgeChangeAndWarnsOnAmbiguousNicRemoval() {
        var vm = applyChange(NO_DEVICES, specWith("br0", "br0"));

        assertThat(applyChange(vm, specWith("br1", "br0")).nics())
                .map(NicSpec::mac)
                .containsExactly("mac0", "mac1");
        assertThat(warningsForChange(vm, specWith("br0"))).contains("mac1 was removed");
    }

    @Test
    void revertRestoresBootDiskWithoutMovingOtherDevices() {
        var backupSpec = specWith("sata0", "sata1", "cd0");
        var current =
                applyChange(backupSpec, specWith("sata1", "cd0").withBootOrder(List.of("sata1")));

        var reverted =
                DeviceIdentity.resolveForRevert(
                        current.withDisks(backupSpec.disks()), current, backupSpec);

        assertThat(slots(reverted)).isEqualTo(slots(backupSpec));
        assertThat(BootOrder.bootDiskName(reverted)).contains("sata0");
    }

    @Test
    void addingOrRemovingDeviceIsIdempotentAndAffectsNoOtherDevice() {
        var random = new Random(74);
        var possibleNames =
                List.of(
                        "a", "b", "c", "sata0", "sata1", "sata2", "cd0", "cd1", "cd2", "br0", "br1",
                        "br2", "br3");
        var names = new ArrayList<>(List.of("root"));
        var vm = specWith("root");
        for (int step = 0; step < 200; step++) {
            var name = possibleNames.get(random.nextInt(possibleNames.size()));
            boolean removed = names.remove(name);
            if (!removed) {
                names.add(random.nextInt(names.size() + 1), name);
            }
            var requested = specWith(names.toArray(String[]::new));
            var next = applyChange(vm, requested);

            var withDevice = removed ? vm : next;
            var withoutDevice = removed ? next : vm;
            assertThat(slots(withDevice)).containsAllEntriesOf(slots(withoutDevice));
            assertThat(withoutDevice.nics()).isSubsetOf(withDevice.nics());
            assertThat(BootOrder.bootDiskName(next)).contains("root");
            assertThat(applyChange(next, requested)).isEqualTo(next);
            assertThat(applyChange(next, next)).isEqualTo(next);
            vm = next;
        }
    }
}
