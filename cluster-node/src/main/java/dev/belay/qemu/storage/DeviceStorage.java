package dev.belay.qemu.storage;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.OpenFile;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A block device without reservations. It cannot reject anyone, so the VM's coordinator grants a
 * start only after the earlier instance has exited or its server is confirmed to be off.
 */
record DeviceStorage(QemuSettings settings, Path device) implements DiskStorage {
    @Override
    public void check(DiskSpec disk) {
        if (!BlockDevices.isBlockDevice(device)) {
            throw new HypervisorException(device + " is not a block device.", true);
        }
        if (disk.kind() != DiskKind.SHARED) {
            return;
        }
        if (device.normalize().getNameCount() < 3) {
            throw new HypervisorException(
                    "%s can be a different disk on each server. Use lun:WWID, or a path in /dev/disk/by-id or /dev/mapper."
                            .formatted(device),
                    false);
        }
        if (BlockDevices.isThinVolume(device)) {
            throw new HypervisorException(
                    "%s is a thin logical volume, whose pool only one server can use. Use a whole LUN or a thick volume."
                            .formatted(device),
                    false);
        }
    }

    @Override
    public Optional<String> findOtherUser() throws IOException {
        return findUseByHost(device);
    }

    static Optional<String> findUseByHost(Path device) throws IOException {
        return isUsedByHost(device)
                ? Optional.of(
                        "The server itself uses it, for a mount, LVM or RAID (see lsblk). End that use, and exclude the device in lvm.conf.")
                : Optional.empty();
    }

    /** udev maps the partitions of a multipath device. That claims it, but uses nothing. */
    private static boolean isUsedByHost(Path device) throws IOException {
        if (!OpenFile.isClaimed(device)) {
            return false;
        }
        var partitions = BlockDevices.partitionMappings(device);
        for (var partition : partitions) {
            if (!BlockDevices.isUnopenedMapping(partition)) {
                return true;
            }
        }
        return partitions.isEmpty();
    }

    @Override
    public Optional<String> exclude(Writer writer) {
        return Optional.empty();
    }

    @Override
    public Map<String, Object> node() {
        return nodeFor(device);
    }

    /** The page cache would serve stale data after another server has written. */
    static Map<String, Object> nodeFor(Path device) {
        return FileStorage.localNode("host_device", device, true);
    }

    @Override
    public List<AccessGrant> grants(DiskSpec disk) {
        return List.of(AccessGrant.disk(device, disk.readOnly()));
    }

    @Override
    public Optional<Path> blockDevice() {
        return Optional.of(device);
    }

    @Override
    public long sizeBytes(DiskSpec disk) {
        return new QemuImg(settings).sizeBytes(disk);
    }

    @Override
    public String writerStamp() {
        throw new HypervisorException(
                "%s has no reservations, so Belay cannot tell whether the VM starts during the backup. Back it up while it runs."
                        .formatted(device),
                false);
    }

    @Override
    public String toString() {
        return device.toString();
    }
}
