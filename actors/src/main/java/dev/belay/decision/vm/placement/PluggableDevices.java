package dev.belay.decision.vm.placement;

import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Chooses the new devices of a change that a running guest can take. */
public final class PluggableDevices {
    private PluggableDevices() {}

    /** Returns {@code running} with those devices appended. */
    public static VmSpec addTo(Vm vm, VmSpec running, VmSpec requested) {
        if (running.adopted().isPresent()) {
            return running;
        }
        var spec = running;
        for (var device : newDevices(running, requested)) {
            if (obstacle(vm, spec, requested, device).isEmpty()) {
                spec = withDevice(spec, requested, device);
            }
        }
        return requested.cpus() > running.cpus() && cpuObstacle(running, requested).isEmpty()
                ? spec.withCpus(requested.cpus())
                : spec;
    }

    /** Returns a sentence for each new device that has to wait for the next start. */
    public static List<String> explainOthers(Vm vm, VmSpec running, VmSpec requested) {
        var plugged = addTo(vm, running, requested);
        return Stream.concat(
                        newDevices(plugged, requested).stream()
                                .flatMap(device ->
                                        obstacle(vm, plugged, requested, device)
                                                .map(reason ->
                                                        "%s '%s' needs a restart, because %s."
                                                                .formatted(
                                                                        isNic(device)
                                                                                ? "NIC"
                                                                                : "Disk",
                                                                        device.id(),
                                                                        reason))
                                                .stream()),
                        cpuObstacle(running, requested)
                                .filter(_ -> requested.cpus() > running.cpus())
                                .map("More CPUs need a restart, because %s."::formatted)
                                .stream())
                .toList();
    }

    private static Optional<String> cpuObstacle(VmSpec running, VmSpec requested) {
        var maxCpus = running.hardware().maxCpus();
        return maxCpus.filter(max -> requested.cpus() <= max).isPresent()
                ? Optional.empty()
                : Optional.of(
                        maxCpus.map("the VM was started with maxCpus %d"::formatted)
                                .orElse("the VM was started without maxCpus"));
    }

    private static List<Slots.Device> newDevices(VmSpec running, VmSpec requested) {
        var present = Slots.devices(running).stream().map(PluggableDevices::identity).toList();
        return Slots.devices(requested).stream()
                .filter(device ->
                        !device.listName().equals("cdroms") && !present.contains(identity(device)))
                .toList();
    }

    private static List<String> identity(Slots.Device device) {
        return List.of(device.listName(), device.id());
    }

    private static boolean isNic(Slots.Device device) {
        return device.bus() == Slots.Bus.NIC;
    }

    private static Optional<String> obstacle(
            Vm vm, VmSpec running, VmSpec requested, Slots.Device device) {
        var plugged = withDevice(running, requested, device);
        var ofDevice =
                isNic(device)
                        ? Optional.of("it uses vhost").filter(_ -> plugged.nics().getLast().vhost())
                        : diskObstacle(vm, running, plugged);
        if (ofDevice.isPresent()) {
            return ofDevice;
        }
        if (running.firmware() != Firmware.BIOS && !Slots.hasBridge(running)) {
            return Optional.of(
                    "this UEFI VM was started without hotplug. To enable that: belay vm change %s --hotplug"
                            .formatted(running.name()));
        }
        if (device.isOnBridgeIn(requested) == (running.firmware() == Firmware.BIOS)) {
            return Optional.of("its slot takes no device while the VM runs");
        }
        int count = isNic(device) ? plugged.nics().size() : plugged.disks().size();
        return Optional.of("it replaces another device")
                .filter(_ ->
                        count > device.bus().slotCount()
                                || Slots.isTaken(running, device.bus(), device.slotIn(requested)));
    }

    private static Optional<String> diskObstacle(Vm vm, VmSpec running, VmSpec plugged) {
        DiskSpec disk = plugged.disks().getLast();
        if (disk.bus() != DiskBus.VIRTIO) {
            return Optional.of("it is not a VirtIO disk");
        }
        if (disk.kind() != DiskKind.MIRRORED || disk.fastPath()) {
            return Optional.of("it is not a mirrored disk without fastPath");
        }
        // Copying an image could leave the VM unprotected for hours.
        if (disk.path().isPresent()) {
            return Optional.of("it has an image");
        }
        if (!running.isMirrored()) {
            return Optional.of("it is the VM's first mirrored disk");
        }
        // This server's copy of a detached disk may be outdated.
        if (!DiskChange.createsDisk(vm, plugged, disk.name())) {
            return Optional.of("it was attached before");
        }
        return Optional.of("it is a boot disk")
                .filter(_ -> !BootOrder.devices(plugged).equals(BootOrder.devices(running)));
    }

    private static VmSpec withDevice(VmSpec running, VmSpec requested, Slots.Device device) {
        var spec =
                isNic(device)
                        ? running.withNics(
                                append(running.nics(), requested.nics().get(device.index())))
                        : running.withDisks(
                                append(running.disks(), requested.disks().get(device.index())));
        var added =
                isNic(device)
                        ? Slots.nic(spec, running.nics().size())
                        : Slots.disk(spec, running.disks().size());
        var slots = new HashMap<>(spec.slots());
        slots.put(added.key(), device.slotIn(requested));
        slots.remove(added.key(), added.defaultSlot());
        return spec.withSlots(slots);
    }

    private static <T> List<T> append(List<T> list, T element) {
        return Stream.concat(list.stream(), Stream.of(element)).toList();
    }
}
