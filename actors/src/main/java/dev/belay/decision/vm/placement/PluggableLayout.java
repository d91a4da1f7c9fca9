package dev.belay.decision.vm.placement;

import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;

/** Arranges a changed specification so that a running guest can take its new devices. */
public final class PluggableLayout {
    private PluggableLayout() {}

    /**
     * Arranges the result of {@link DeviceIdentity#resolve}.
     *
     * @param requested has the slots that the user chose, which are kept
     * @param current includes any pending change, unlike {@code running}
     */
    public static VmSpec arrange(
            VmSpec resolved, VmSpec requested, VmSpec current, VmSpec running) {
        var spec = resolved;
        for (var device : Slots.devices(resolved)) {
            boolean isNew = !Slots.isTaken(current, device.bus(), device.slotIn(resolved));
            if (isNew
                    && device.bus() != Slots.Bus.SATA
                    && !requested.slots().containsKey(device.key())) {
                spec = withPluggableSlot(spec, device, running);
            }
        }
        // While a device stays pending, the order of the pending change is as good as any.
        var arranged = spec;
        boolean keepsPendingDevice =
                Slots.devices(current).stream()
                        .anyMatch(device ->
                                Slots.devices(running).stream().noneMatch(device::isSameAs)
                                        && Slots.devices(arranged).stream()
                                                .anyMatch(device::isSameAs));
        return inOrderOf(keepsPendingDevice ? current : running, spec);
    }

    /** Keeps the order of disks that an earlier {@link #arrange} gave the VM. */
    public static VmSpec keepOrder(VmSpec resolved, VmSpec current) {
        return Slots.disks(current).anyMatch(disk -> Slots.followsFirmwareDisk(current, disk))
                ? withFirmwareDisksInPlace(resolved, current)
                : resolved;
    }

    private static VmSpec withPluggableSlot(VmSpec spec, Slots.Device device, VmSpec running) {
        var bus = device.bus();
        var ownSlot =
                Slots.devices(running).stream()
                        .filter(device::isSameAs)
                        .mapToInt(same -> same.slotIn(running))
                        .findFirst();
        var newSlots =
                Slots.hasBridge(running) && spec.firmware() != Firmware.BIOS
                        ? IntStream.range(bus.slotCount(), bus.slotCountWithBridge())
                        : IntStream.concat(
                                IntStream.of(device.slotIn(spec)),
                                IntStream.range(0, bus.slotCount()));
        var slots = new HashMap<>(spec.slots());
        (ownSlot.isPresent()
                        ? ownSlot.stream()
                        : newSlots.filter(slot -> !Slots.isTaken(running, bus, slot)))
                .filter(slot -> slot == device.slotIn(spec) || !Slots.isTaken(spec, bus, slot))
                .findFirst()
                .ifPresent(slot -> slots.put(device.key(), slot));
        slots.remove(device.key(), device.defaultSlot());
        return spec.withSlots(slots);
    }

    /** Apart from the first disk and NIC, the order means nothing to the guest. */
    private static VmSpec inOrderOf(VmSpec model, VmSpec spec) {
        var byDisks = spec.withDisks(sortedLike(spec.disks(), model.disks(), DiskSpec::name));
        var sorted =
                BootOrder.deviceNames(byDisks).equals(BootOrder.deviceNames(spec)) ? byDisks : spec;
        var nics = sortedLike(spec.nics(), model.nics(), NicSpec::mac);
        if (!nics.isEmpty() && nics.getFirst().equals(spec.nics().getFirst())) {
            sorted = sorted.withNics(nics);
        }
        return sorted.equals(spec) ? spec : Slots.withSlotsOf(spec, sorted);
    }

    private static <T> List<T> sortedLike(List<T> devices, List<T> model, Function<T, String> id) {
        var ids = model.stream().map(id).toList();
        return devices.stream()
                .sorted(
                        Comparator.comparing(
                                id.andThen(name ->
                                        ids.contains(name) ? ids.indexOf(name) : ids.size())))
                .toList();
    }

    /** A running QEMU knows each disk by its index, so a new disk must follow the firmware's. */
    private static VmSpec withFirmwareDisksInPlace(VmSpec spec, VmSpec current) {
        var disks = new ArrayList<>(spec.disks());
        disks.removeIf(DiskSpec::isFirmwareStorage);
        var currentNames = current.disks().stream().map(DiskSpec::name).toList();
        for (var disk : spec.disks()) {
            if (disk.isFirmwareStorage()) {
                int index = currentNames.indexOf(disk.name());
                disks.add(index < 0 ? disks.size() : Math.min(index, disks.size()), disk);
            }
        }
        return disks.equals(spec.disks()) ? spec : Slots.withSlotsOf(spec, spec.withDisks(disks));
    }
}
