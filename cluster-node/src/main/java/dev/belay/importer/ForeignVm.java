package dev.belay.importer;

import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.NicModel;
import java.util.List;
import java.util.Optional;

/**
 * A VM to be imported, as read from another hypervisor's VM description (an OVF or VMX file, for
 * example). All text comes from that description and is untrusted.
 *
 * @param startOrder if the description holds several VMs, those with a lower number start first
 * @param disks the boot disk, followed by the other disks in their original order
 * @param warnings messages about devices and settings that are not imported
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
     * @param id the ID to use in {@code --disk ID=PATH}, such as {@code scsi0}; unique within the
     *     VM
     * @param controller the original controller model, such as {@code LSI SAS}
     * @param virtio whether the guest already has virtio storage drivers
     * @param sizeBytes the virtual size, if declared
     */
    public record Disk(
            String id,
            DiskLocation location,
            String controller,
            boolean virtio,
            Optional<Long> sizeBytes) {}

    public sealed interface DiskLocation {}

    /**
     * A disk image file.
     *
     * @param reference the path exactly as in the description, so it may be an absolute or Windows
     *     path
     * @param format a qemu-img format name, if declared
     * @param length the file length in bytes, if declared
     * @param minBackingFileCount the minimum number of parent (backing) images, according to the
     *     description
     */
    public record ImageFile(
            String reference,
            Optional<String> format,
            boolean gzip,
            Optional<Long> length,
            int minBackingFileCount)
            implements DiskLocation {
        public ImageFile(String reference, Optional<String> format, boolean gzip) {
            this(reference, format, gzip, Optional.empty(), 0);
        }
    }

    /** A Proxmox volume. A copy of its file may be in the same directory as the description. */
    public record ProxmoxVolume(String reference) implements DiskLocation {}

    /**
     * A network disk, or a file that cannot be read directly as a disk image. The user has to
     * supply a copy.
     */
    public record ExternalDisk(String reference) implements DiskLocation {}

    /**
     * A disk in a XenServer export (XVA), which is stored as chunks of 1 MiB.
     *
     * @param directory the archive directory that holds the chunks, such as {@code Ref:12}
     */
    public record XvaChunks(String directory) implements DiskLocation {}

    public record BlankDisk() implements DiskLocation {}

    /**
     * A NIC of the guest.
     *
     * @param network the original network, switch or bridge; an empty string if unspecified
     * @param model the model to use in Belay, chosen so that the guest most likely has a driver
     * @param sourceModel the original model, such as {@code vmxnet3}
     */
    public record Nic(
            String network,
            Optional<String> mac,
            NicModel model,
            String sourceModel,
            Optional<Integer> vlan) {}
}
