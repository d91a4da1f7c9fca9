package dev.belay.decision.vm.fit;

import dev.belay.model.BootOrder;
import dev.belay.model.Fault;
import dev.belay.model.NicSpec;
import dev.belay.model.Slots;
import dev.belay.model.Slots.Device;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Settles the slots, MAC addresses and boot order that a request leaves open, so that adding or
 * removing a device changes no other. For a new VM, {@code now} has no devices.
 */
public final class DeviceIdentity {
    private DeviceIdentity() {}

    /**
     * Returns the specification to store, unless it has {@link #faults}.
     *
     * @param macs generates this VM's MAC addresses by number
     */
    public static VmSpec settle(VmSpec wish, VmSpec now, IntFunction<String> macs) {
        var matches = NicMatching.of(wish, now);
        var slots = slotsFrom(now, wish);
        matches.forEach(
                (k, old) -> slots.put(Slots.nic(wish, k).key(), Slots.nic(now, old).slotIn(now)));
        slots.putAll(wish.slots());
        var placed = place(wish, slots, Map.of());
        return placed.withNics(withMacs(placed, now, matches, macs))
                .withBootOrder(bootOrder(wish, now))
                .withBootOnce(now.bootOnce());
    }

    /** Settles a VM that gets the disks of a backup, and with them its boot disk. */
    public static VmSpec reverted(VmSpec wish, VmSpec now, VmSpec saved) {
        var placed = place(wish, slotsFrom(now, wish), slotsFrom(saved, wish));
        var bootDisk = BootOrder.diskName(saved);
        return BootOrder.diskName(placed).equals(bootDisk)
                ? placed
                : placed.withBootOrder(bootDisk.stream().toList());
    }

    private static Map<String, Integer> slotsFrom(VmSpec source, VmSpec wish) {
        var slots = new HashMap<String, Integer>();
        var known = Slots.devices(source);
        for (var device : Slots.devices(wish)) {
            known.stream()
                    .filter(device::isSameAs)
                    .forEach(old -> slots.put(device.key(), old.slotIn(source)));
        }
        return slots;
    }

    private static VmSpec place(
            VmSpec spec, Map<String, Integer> fixed, Map<String, Integer> preferred) {
        var devices = Slots.devices(spec);
        var slots = new HashMap<>(fixed);
        assign(
                devices,
                slots,
                device -> IntStream.of(preferred.getOrDefault(device.key(), device.defaultSlot())));
        // Searching downward returns a reattached device to the gap that it left.
        assign(
                devices,
                slots,
                device ->
                        IntStream.range(0, device.bus().size())
                                .map(step ->
                                        step <= device.defaultSlot()
                                                ? device.defaultSlot() - step
                                                : step));
        devices.forEach(device -> slots.remove(device.key(), device.defaultSlot()));
        return spec.withSlots(slots);
    }

    /** Gives each device that has no slot yet its first free candidate. */
    private static void assign(
            List<Device> devices,
            Map<String, Integer> slots,
            Function<Device, IntStream> candidates) {
        for (var device : devices) {
            var taken =
                    devices.stream()
                            .filter(other -> other.bus() == device.bus())
                            .map(other -> slots.getOrDefault(other.key(), -1))
                            .toList();
            candidates
                    .apply(device)
                    .filter(slot -> !taken.contains(slot))
                    .findFirst()
                    .ifPresent(slot -> slots.putIfAbsent(device.key(), slot));
        }
    }

    private static List<NicSpec> withMacs(
            VmSpec wish, VmSpec now, Map<Integer, Integer> matches, IntFunction<String> macs) {
        var used = new HashSet<String>();
        Stream.concat(wish.nics().stream(), now.nics().stream())
                .forEach(nic -> used.add(nic.mac()));
        var nics = new ArrayList<NicSpec>();
        for (int k = 0; k < wish.nics().size(); k++) {
            var nic = wish.nics().get(k);
            var old = matches.get(k);
            if (!nic.mac().isEmpty()) {
                nics.add(nic);
            } else if (old != null) {
                nics.add(nic.withMac(now.nics().get(old).mac()));
            } else {
                int number = Slots.nic(wish, k).slotIn(wish);
                while (!used.add(macs.apply(number))) {
                    number += Slots.Bus.NIC.size();
                }
                nics.add(nic.withMac(macs.apply(number)));
            }
        }
        return nics;
    }

    private static List<String> bootOrder(VmSpec wish, VmSpec now) {
        var requested = wish.bootOrder().isEmpty() ? now.bootOrder() : wish.bootOrder();
        var order = new ArrayList<>(requested);
        order.removeIf(name -> BootOrder.isCdrom(now, name) && !BootOrder.isAttached(wish, name));
        var first = Slots.disks(wish).map(Device::id).findFirst();
        if (first.isEmpty() || wish.boot().isPresent()) {
            return order;
        }
        var before = BootOrder.diskName(now).filter(_ -> now.boot().isEmpty()).orElse(first.get());
        boolean isFirstNew = !BootOrder.isAttached(now, first.get());
        boolean isReplaced = isFirstNew && !BootOrder.isAttached(wish, before);
        // Without a stored order, moving a disk to the top is how a VM file selects it.
        boolean isReordered =
                requested.isEmpty() && !isFirstNew && BootOrder.isAttached(wish, before);
        var bootDisk = isReplaced || isReordered ? first.get() : before;
        if (order.isEmpty() && bootDisk.equals(first.get())) {
            return order;
        }
        order.replaceAll(name -> name.equals(before) ? bootDisk : name);
        if (order.stream().allMatch(name -> BootOrder.isCdrom(wish, name))) {
            order.add(bootDisk);
        }
        return order.stream().distinct().toList();
    }

    /** Returns why a settled specification is invalid. */
    public static List<Fault> faults(VmSpec spec, VmSpec now) {
        var faults = new ArrayList<Fault>();
        var owners = new HashMap<List<?>, Device>();
        for (var device : Slots.devices(spec)) {
            int slot = device.slotIn(spec);
            var owner = owners.putIfAbsent(List.of(device.bus(), slot), device);
            if (owner != null) {
                faults.add(
                        new Fault(
                                device.key() + ".slot",
                                "'%s' and '%s' would share slot %d; choose another slot, or omit it"
                                        .formatted(owner.id(), device.id(), slot)));
            } else if (slot >= device.bus().size() && spec.adopted().isEmpty()) {
                faults.add(
                        new Fault(
                                device.key(),
                                "no slot is free for '%s'; remove another device from its bus"
                                        .formatted(device.id())));
            }
        }
        var available =
                Stream.concat(Slots.disks(spec), Slots.cdroms(spec)).map(Device::id).toList();
        for (var name : spec.bootOrder()) {
            if (!available.contains(name) && !BootOrder.names(now).contains(name)) {
                faults.add(
                        new Fault(
                                "bootOrder",
                                "the VM has no disk or CD drive '%s' (available: %s)"
                                        .formatted(name, String.join(", ", available))));
            }
        }
        return faults;
    }

    /** Returns the effects of a change that its author may not expect. */
    public static List<String> warnings(VmSpec wish, VmSpec settled, VmSpec now) {
        var warnings = new ArrayList<String>();
        var remedy =
                "To boot from another disk: belay vm change %s --boot-order <disk>"
                        .formatted(now.name());
        var bootDisk = BootOrder.diskName(settled).filter(_ -> settled.boot().isEmpty());
        if (bootDisk.isPresent() && !BootOrder.isAttached(settled, bootDisk.get())) {
            warnings.add(
                    "The boot disk '%s' is detached, so the VM may not boot until you add it again. %s"
                            .formatted(bootDisk.get(), remedy));
        } else if (bootDisk.isPresent()
                && wish.bootOrder().isEmpty()
                && !bootDisk.equals(BootOrder.diskName(now))) {
            warnings.add("The boot disk is now '%s'. %s".formatted(bootDisk.get(), remedy));
        } else if (bootDisk.isPresent()
                && wish.bootOrder().isEmpty()
                && !settled.bootOrder().equals(now.bootOrder())) {
            warnings.add("The boot disk is still '%s'. %s".formatted(bootDisk.get(), remedy));
        }
        var kept = NicMatching.of(wish, now).values();
        for (int old = 0; old < now.nics().size(); old++) {
            var nic = now.nics().get(old);
            if (!kept.contains(old)
                    && wish.nics().stream()
                            .anyMatch(other ->
                                    other.mac().isEmpty() && other.bridge().equals(nic.bridge()))) {
                warnings.add(
                        "NIC %1$s was removed from %2$s. If you meant another NIC on that bridge, set mac: %1$s and slot: %3$d on the one to keep."
                                .formatted(
                                        nic.mac(), nic.bridge(), Slots.nic(now, old).slotIn(now)));
            }
        }
        return warnings;
    }
}
