package dev.belay.decision.vm.placement;

import dev.belay.model.FieldError;
import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.Slots.Device;
import dev.belay.model.spec.VmSpec;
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
 * Fills in the slots (positions on a bus), MAC addresses and boot order that a requested spec
 * omits. The values are chosen so that adding or removing a device does not affect any other
 * device.
 *
 * <p>The parameter {@code current} is the VM's spec before the change. For a new VM, that spec has
 * no devices.
 */
public final class DeviceIdentity {
    private DeviceIdentity() {}

    /**
     * Returns the spec to store. The caller must check it with {@link #validate}.
     *
     * @param macByNumber returns the n-th generated MAC address of this VM
     */
    public static VmSpec resolve(
            VmSpec requested, VmSpec current, IntFunction<String> macByNumber) {
        var oldNicIndexByNew = NicMatching.matchIndexes(requested, current);
        var slots = inheritedSlots(current, requested);
        oldNicIndexByNew.forEach((i, oldIndex) ->
                slots.put(
                        Slots.nic(requested, i).key(),
                        Slots.nic(current, oldIndex).slotIn(current)));
        slots.putAll(requested.slots());
        var specWithSlots = assignSlots(requested, slots, Map.of());
        return specWithSlots
                .withNics(assignMacs(specWithSlots, current, oldNicIndexByNew, macByNumber))
                .withBootOrder(resolveBootOrder(requested, current))
                .withBootOnce(current.bootOnce());
    }

    /**
     * Resolves the spec for reverting a VM to a backup. The backup's boot disk becomes the VM's
     * boot disk.
     */
    public static VmSpec resolveForRevert(VmSpec requested, VmSpec current, VmSpec backupSpec) {
        var specWithSlots =
                assignSlots(
                        requested,
                        inheritedSlots(current, requested),
                        inheritedSlots(backupSpec, requested));
        var bootDisk = BootOrder.bootDiskName(backupSpec);
        return BootOrder.bootDiskName(specWithSlots).equals(bootDisk)
                ? specWithSlots
                : specWithSlots.withBootOrder(bootDisk.stream().toList());
    }

    private static Map<String, Integer> inheritedSlots(VmSpec source, VmSpec requested) {
        var slots = new HashMap<String, Integer>();
        var sourceDevices = Slots.devices(source);
        for (var device : Slots.devices(requested)) {
            sourceDevices.stream()
                    .filter(device::isSameAs)
                    .forEach(sourceDevice -> slots.put(device.key(), sourceDevice.slotIn(source)));
        }
        return slots;
    }

    /**
     * Gives each device a slot. The result records only the slots that differ from their defaults.
     */
    private static VmSpec assignSlots(
            VmSpec spec, Map<String, Integer> fixedSlots, Map<String, Integer> preferredSlots) {
        var devices = Slots.devices(spec);
        var slots = new HashMap<>(fixedSlots);
        assignFirstFreeSlot(
                devices,
                slots,
                device ->
                        IntStream.of(
                                preferredSlots.getOrDefault(device.key(), device.defaultSlot())));
        // Try the slots below the default first, so that a reattached device fills the gap that it
        // left.
        assignFirstFreeSlot(
                devices,
                slots,
                device ->
                        IntStream.range(0, device.bus().slotCount())
                                .map(step ->
                                        step <= device.defaultSlot()
                                                ? device.defaultSlot() - step
                                                : step));
        devices.forEach(device -> slots.remove(device.key(), device.defaultSlot()));
        return spec.withSlots(slots);
    }

    /** Puts each unassigned device into its first free candidate slot. */
    private static void assignFirstFreeSlot(
            List<Device> devices,
            Map<String, Integer> slots,
            Function<Device, IntStream> candidates) {
        for (var device : devices) {
            var usedSlots =
                    devices.stream()
                            .filter(other -> other.bus() == device.bus())
                            .map(other -> slots.getOrDefault(other.key(), -1))
                            .toList();
            candidates
                    .apply(device)
                    .filter(slot -> !usedSlots.contains(slot))
                    .findFirst()
                    .ifPresent(slot -> slots.putIfAbsent(device.key(), slot));
        }
    }

    private static List<NicSpec> assignMacs(
            VmSpec requested,
            VmSpec current,
            Map<Integer, Integer> oldNicIndexByNew,
            IntFunction<String> macByNumber) {
        var usedMacs = new HashSet<String>();
        Stream.concat(requested.nics().stream(), current.nics().stream())
                .forEach(nic -> usedMacs.add(nic.mac()));
        var nics = new ArrayList<NicSpec>();
        for (int i = 0; i < requested.nics().size(); i++) {
            var nic = requested.nics().get(i);
            var oldIndex = oldNicIndexByNew.get(i);
            if (!nic.mac().isEmpty()) {
                nics.add(nic);
            } else if (oldIndex != null) {
                nics.add(nic.withMac(current.nics().get(oldIndex).mac()));
            } else {
                int macNumber = Slots.nic(requested, i).slotIn(requested);
                while (!usedMacs.add(macByNumber.apply(macNumber))) {
                    macNumber += Slots.Bus.NIC.slotCount();
                }
                nics.add(nic.withMac(macByNumber.apply(macNumber)));
            }
        }
        return nics;
    }

    /**
     * Returns the boot order. The VM keeps its boot disk unless the request replaces that disk or
     * selects another disk. A VM that boots a kernel directly has no boot disk.
     */
    private static List<String> resolveBootOrder(VmSpec requested, VmSpec current) {
        var requestedOrder =
                requested.bootOrder().isEmpty() ? current.bootOrder() : requested.bootOrder();
        var order = new ArrayList<>(requestedOrder);
        order.removeIf(
                name -> BootOrder.isCdrom(current, name) && !BootOrder.isAttached(requested, name));
        var firstListedDisk = Slots.disks(requested).map(Device::id).findFirst();
        if (firstListedDisk.isEmpty() || requested.kernelBoot().isPresent()) {
            return List.copyOf(order);
        }
        var previousBootDisk =
                BootOrder.bootDiskName(current)
                        .filter(_ -> current.kernelBoot().isEmpty())
                        .orElse(firstListedDisk.get());
        boolean isFirstDiskNew = !BootOrder.isAttached(current, firstListedDisk.get());
        boolean isBootDiskReplaced =
                isFirstDiskNew && !BootOrder.isAttached(requested, previousBootDisk);
        // Without an explicit boot order, a user selects the boot disk by listing it first.
        boolean isChosenByDiskOrder =
                requestedOrder.isEmpty()
                        && !isFirstDiskNew
                        && BootOrder.isAttached(requested, previousBootDisk);
        var bootDisk =
                isBootDiskReplaced || isChosenByDiskOrder
                        ? firstListedDisk.get()
                        : previousBootDisk;
        if (order.isEmpty() && bootDisk.equals(firstListedDisk.get())) {
            return List.copyOf(order);
        }
        order.replaceAll(name -> name.equals(previousBootDisk) ? bootDisk : name);
        if (order.stream().allMatch(name -> BootOrder.isCdrom(requested, name))) {
            order.add(bootDisk);
        }
        return order.stream().distinct().toList();
    }

    public static List<FieldError> validate(VmSpec spec, VmSpec current) {
        var errors = new ArrayList<FieldError>();
        spec.hardware()
                .maxCpus()
                .filter(max -> max < spec.cpus())
                .ifPresent(max ->
                        errors.add(
                                new FieldError(
                                        "cpus",
                                        "must be at most maxCpus, which is %d; raise that too"
                                                .formatted(max))));
        var devicesBySlot = new HashMap<List<?>, Device>();
        for (var device : Slots.devices(spec)) {
            int slot = device.slotIn(spec);
            var owner = devicesBySlot.putIfAbsent(List.of(device.bus(), slot), device);
            if (owner != null) {
                errors.add(
                        new FieldError(
                                device.key() + ".slot",
                                "'%s' and '%s' would share slot %d; choose another slot, or omit it"
                                        .formatted(owner.id(), device.id(), slot)));
            } else if (device.isOnBridgeIn(spec)
                    && spec.firmware() == Firmware.BIOS
                    && spec.slots().containsKey(device.key())
                    && spec.adopted().isEmpty()) {
                errors.add(
                        new FieldError(
                                device.key() + ".slot",
                                "must be at most %d with BIOS; slot %d is on the bridge of a UEFI machine"
                                        .formatted(device.bus().slotCount() - 1, slot)));
            } else if (slot
                            >= (spec.slots().containsKey(device.key())
                                    ? device.bus().slotCountWithBridge()
                                    : device.bus().slotCount())
                    && spec.adopted().isEmpty()) {
                errors.add(
                        new FieldError(
                                device.key(),
                                "no slot is free for '%s'; remove another device from its bus"
                                        .formatted(device.id())));
            }
        }
        var deviceNames =
                Stream.concat(Slots.disks(spec), Slots.cdroms(spec)).map(Device::id).toList();
        for (var name : spec.bootOrder()) {
            if (!deviceNames.contains(name) && !BootOrder.deviceNames(current).contains(name)) {
                errors.add(
                        new FieldError(
                                "bootOrder",
                                "the VM has no disk or CD drive '%s' (available: %s)"
                                        .formatted(name, String.join(", ", deviceNames))));
            }
        }
        return errors;
    }

    /** Returns warnings about side effects that the user may not expect. */
    public static List<String> warnings(VmSpec requested, VmSpec resolved, VmSpec current) {
        var warnings = new ArrayList<String>();
        var remedy =
                "To boot from another disk: belay vm change %s --boot-order <disk>"
                        .formatted(current.name());
        var bootDisk =
                BootOrder.bootDiskName(resolved).filter(_ -> resolved.kernelBoot().isEmpty());
        if (bootDisk.isPresent() && !BootOrder.isAttached(resolved, bootDisk.get())) {
            warnings.add(
                    "The boot disk '%s' is detached, so the VM may not boot until you add it again. %s"
                            .formatted(bootDisk.get(), remedy));
        } else if (bootDisk.isPresent()
                && requested.bootOrder().isEmpty()
                && !bootDisk.equals(BootOrder.bootDiskName(current))) {
            warnings.add("The boot disk is now '%s'. %s".formatted(bootDisk.get(), remedy));
        } else if (bootDisk.isPresent()
                && requested.bootOrder().isEmpty()
                && !resolved.bootOrder().equals(current.bootOrder())) {
            warnings.add("The boot disk is still '%s'. %s".formatted(bootDisk.get(), remedy));
        }
        var keptNicIndexes = NicMatching.matchIndexes(requested, current).values();
        for (int oldIndex = 0; oldIndex < current.nics().size(); oldIndex++) {
            var nic = current.nics().get(oldIndex);
            if (!keptNicIndexes.contains(oldIndex)
                    && requested.nics().stream()
                            .anyMatch(other ->
                                    other.mac().isEmpty() && other.bridge().equals(nic.bridge()))) {
                warnings.add(
                        "NIC %1$s was removed from %2$s. If you meant to remove another NIC on that bridge, set mac: %1$s and slot: %3$d on the NIC that you want to keep."
                                .formatted(
                                        nic.mac(),
                                        nic.bridge(),
                                        Slots.nic(current, oldIndex).slotIn(current)));
            }
        }
        return warnings;
    }
}
