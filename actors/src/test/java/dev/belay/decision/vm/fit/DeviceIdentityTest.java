package dev.belay.decision.vm.fit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.BootOrder;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.NicSpec;
import dev.belay.model.Slots;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DeviceIdentityTest {
    private static final VmSpec NONE = VmSpec.of(new VmName("web"), 64);

    /** Takes device names, whose prefixes br, cd and sata select the type. */
    private static VmSpec file(String... names) {
        return NONE.withNics(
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

    private static VmSpec apply(VmSpec now, VmSpec wish) {
        var settled = DeviceIdentity.settle(wish, now, number -> "mac" + number);
        assertThat(DeviceIdentity.faults(settled, now)).isEmpty();
        return settled;
    }

    private static Map<String, Integer> slots(VmSpec spec) {
        return Slots.devices(spec).stream()
                .collect(Collectors.toMap(Slots.Device::id, device -> device.slotIn(spec)));
    }

    private static String warnings(VmSpec now, VmSpec wish) {
        return String.join(" ", DeviceIdentity.warnings(wish, apply(now, wish), now));
    }

    @Test
    void aNewVmHasTheLayoutOfEarlierReleasesAndStoresNothingNew() {
        var vm = apply(NONE, file("sata0", "data", "cd0", "br0", "br0"));

        assertThat(slots(vm))
                .isEqualTo(Map.of("sata0", 0, "data", 1, "cd0", 1, "mac0", 0, "mac1", 1));
        assertThat(vm.slots()).isEmpty();
        assertThat(vm.bootOrder()).isEmpty();
    }

    @Test
    void aReattachedBootDiskGetsItsSlotBackAndBoots() {
        var vm = file("root", "data");
        var again = apply(apply(vm, file("data")), file("data", "root"));

        assertThat(warnings(vm, file("data"))).contains("'root' is detached");
        assertThat(slots(again)).isEqualTo(slots(vm));
        assertThat(BootOrder.diskName(again)).contains("root");
    }

    @Test
    void onlyReplacingOrReorderingDisksSelectsAnotherBootDisk() {
        var vm = file("root", "data");

        assertThat(warnings(vm, file("root", "data", "new"))).isEmpty();
        assertThat(warnings(vm, file("new", "root", "data"))).contains("still 'root'");
        assertThat(warnings(vm, file("new", "data"))).contains("now 'new'");
        assertThat(warnings(vm, file("data", "root"))).contains("now 'data'");
    }

    @Test
    void aNicAddedAfterTheFirstWasRemovedGetsTheFreeAddress() {
        var vm = apply(NONE, file("br0", "br0"));
        var second = vm.nics().getLast();
        var removed = apply(vm, vm.withNics(List.of(second)));

        var added = apply(removed, removed.withNics(List.of(second, second.withMac(""))));

        assertThat(added.nics()).map(NicSpec::mac).containsExactly("mac1", "mac0");
        assertThat(slots(added)).isEqualTo(slots(vm));
    }

    @Test
    void aNicOnAnotherBridgeKeepsItsAddressAndAnAmbiguousRemovalIsReported() {
        var vm = apply(NONE, file("br0", "br0"));

        assertThat(apply(vm, file("br1", "br0")).nics())
                .map(NicSpec::mac)
                .containsExactly("mac0", "mac1");
        assertThat(warnings(vm, file("br0"))).contains("mac1 was removed");
    }

    @Test
    void aRevertBringsBackTheBootDiskAndMovesNoOtherDevice() {
        var saved = file("sata0", "sata1", "cd0");
        var now = apply(saved, file("sata1", "cd0").withBootOrder(List.of("sata1")));

        var reverted = DeviceIdentity.reverted(now.withDisks(saved.disks()), now, saved);

        assertThat(slots(reverted)).isEqualTo(slots(saved));
        assertThat(BootOrder.diskName(reverted)).contains("sata0");
    }

    @Test
    void addingOrRemovingADeviceChangesNoOtherAndRepeatingItChangesNothing() {
        var random = new Random(74);
        var pool =
                List.of(
                        "a", "b", "c", "sata0", "sata1", "sata2", "cd0", "cd1", "cd2", "br0", "br1",
                        "br2", "br3");
        var names = new ArrayList<>(List.of("root"));
        var vm = file("root");
        for (int step = 0; step < 200; step++) {
            var name = pool.get(random.nextInt(pool.size()));
            boolean removed = names.remove(name);
            if (!removed) {
                names.add(random.nextInt(names.size() + 1), name);
            }
            var wish = file(names.toArray(String[]::new));
            var next = apply(vm, wish);

            var larger = removed ? vm : next;
            var smaller = removed ? next : vm;
            assertThat(slots(larger)).containsAllEntriesOf(slots(smaller));
            assertThat(smaller.nics()).isSubsetOf(larger.nics());
            assertThat(BootOrder.diskName(next)).contains("root");
            assertThat(apply(next, wish)).isEqualTo(next);
            assertThat(apply(next, next)).isEqualTo(next);
            vm = next;
        }
    }
}
