package dev.belay.foreign;

import dev.belay.model.NicModel;
import dev.belay.model.Firmware;
import dev.belay.model.GuestOs;
import java.util.List;
import java.util.Optional;

/**
 * A VM as another hypervisor describes it. All text comes from the source and is untrusted.
 *
 * @param startOrder VMs of the same description with a lower number start first
 * @param disks the boot disk first, then in the source's order
 * @param warnings sentences about what is left behind
 */
public record ForeignVm(
        Optional<String> name,
        int cpus,
        long memoryMiB,
        Optional<GuestOs> guestOs,
        Firmware firmware,
        boolean tpm,
        Optional<String> uuid,
        boolean guestAgent,
        long startOrder,
        List<Disk> disks,
        List<Nic> nics,
        List<String> warnings) {
    public ForeignVm {
        disks = List.copyOf(disks);
        nics = List.copyOf(nics);
        warnings = List.copyOf(warnings);
    }

    /**
     * A disk of the guest.
     *
     * @param id names the disk in {@code --disk ID=PATH}, such as {@code scsi0}; unique in the VM
     * @param controller the source's controller, such as {@code LSI SAS}
     * @param virtio whether the guest already has virtio storage drivers
     * @param sizeBytes the virtual size, if the description gives it
     */
    public record Disk(
            String id,
            DiskLocation location,
            String controller,
            boolean virtio,
            Optional<Long> sizeBytes) {}

    /** Where a disk's data is. */
    public sealed interface DiskLocation {}

    /**
     * A file, named exactly as in the description, so it may be an absolute or Windows path.
     *
     * @param format a qemu-img format name, if the description gives one
     * @param length of the file in bytes, if the description gives it
     * @param minParentCount how many parent disks the description says it has at least
     */
    public record ImageFile(
            String reference,
            Optional<String> format,
            boolean gzip,
            Optional<Long> length,
            int minParentCount)
            implements DiskLocation {
        public ImageFile(String reference, Optional<String> format, boolean gzip) {
            this(reference, format, gzip, Optional.empty(), 0);
        }
    }

    /** A Proxmox volume. Its file may have been copied next to the description. */
    public record ProxmoxVolume(String reference) implements DiskLocation {}

    /** A network disk, or a file whose bytes are not the disk. The user has to supply a copy. */
    public record ExternalDisk(String reference) implements DiskLocation {}

    /** Chunks of 1 MiB in this directory of an XVA, such as {@code Ref:12}. */
    public record XvaChunks(String directory) implements DiskLocation {}

    /** A disk without data. */
    public record BlankDisk() implements DiskLocation {}

    /**
     * A NIC of the guest.
     *
     * @param network the source's network, switch or bridge; empty text if it names none
     * @param model the Belay model for which the guest is most likely to have a driver
     * @param sourceModel the source's model, such as {@code vmxnet3}
     */
    public record Nic(
            String network,
            Optional<String> mac,
            NicModel model,
            String sourceModel,
            Optional<Integer> vlan) {}
}
