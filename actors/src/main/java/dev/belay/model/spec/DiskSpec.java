package dev.belay.model.spec;

import dev.belay.model.Since;
import java.util.Optional;

/**
 * The specification of a VM's disk.
 *
 * @param name unique within the VM; consists of letters, digits and '-'
 * @param path the {@link DiskLocation} of a SHARED or LOCAL disk, or the absolute path of the
 *     optional base image (EPHEMERAL, MIRRORED). A base image may also be a reference to an image
 *     in the cluster's image store
 * @param format the format of the file at {@code path}: {@code raw} or {@code qcow2}. It may be
 *     empty in a request until a server has inspected the file, and cannot change once the VM
 *     exists
 * @param sizeMiB the minimum size of an EPHEMERAL or MIRRORED disk, or 0 for the size of the image
 *     or file
 * @param readOnly whether writes are forbidden, so that several VMs can share the disk; SHARED and
 *     LOCAL only
 * @param fastPath whether QEMU opens the local file itself, bypassing the storage daemon
 * @param preallocate if true, TRIM frees no space, and each copy of a MIRRORED disk reserves its
 *     full size
 */
public record DiskSpec(
        String name,
        DiskKind kind,
        Optional<String> path,
        String format,
        int sizeMiB,
        boolean readOnly,
        @Since(2) DiskBus bus,
        @Since(3) boolean fastPath,
        @Since(3) boolean preallocate) {
    /**
     * The flash device that holds the UEFI variables of a Secure Boot VM. It is a mirrored disk, so
     * it is replicated, backed up and retained with the other disks. Without a base image, it is
     * initialized from the template that ships with the server's UEFI firmware.
     */
    public static final DiskSpec UEFI_VARIABLES =
            new DiskSpec(
                    "uefi-variables",
                    DiskKind.MIRRORED,
                    Optional.empty(),
                    "raw",
                    0,
                    false,
                    DiskBus.FLASH);

    /**
     * The state of a TPM. It is a mirrored disk, so it is replicated and backed up with the other
     * disks.
     */
    public static final DiskSpec TPM_STATE =
            new DiskSpec(
                    "tpm-state", DiskKind.MIRRORED, Optional.empty(), "raw", 1, false, DiskBus.TPM);

    /** Creates a writable virtio disk. */
    public DiskSpec(String name, DiskKind kind, Optional<String> path, String format, int sizeMiB) {
        this(name, kind, path, format, sizeMiB, false);
    }

    public DiskSpec(
            String name,
            DiskKind kind,
            Optional<String> path,
            String format,
            int sizeMiB,
            boolean readOnly) {
        this(name, kind, path, format, sizeMiB, readOnly, DiskBus.VIRTIO);
    }

    /** Creates a thin-provisioned disk that is accessed through the storage daemon. */
    public DiskSpec(
            String name,
            DiskKind kind,
            Optional<String> path,
            String format,
            int sizeMiB,
            boolean readOnly,
            DiskBus bus) {
        this(name, kind, path, format, sizeMiB, readOnly, bus, false, false);
    }

    public DiskSpec withFastPath(boolean enabled) {
        return new DiskSpec(name, kind, path, format, sizeMiB, readOnly, bus, enabled, preallocate);
    }

    public DiskSpec withPreallocate(boolean enabled) {
        return new DiskSpec(name, kind, path, format, sizeMiB, readOnly, bus, fastPath, enabled);
    }

    /** Returns whether the guest writes directly to the file at {@code path}. */
    public boolean writesToPath() {
        return !kind.isCreatedByBelay() && !readOnly;
    }

    /** Returns whether this is a shared or local disk whose path is of the given type. */
    public boolean isOn(Class<? extends DiskLocation> type) {
        return !kind.isCreatedByBelay()
                && path.flatMap(DiskLocation::parse).filter(type::isInstance).isPresent();
    }

    /** Returns whether the path names a Ceph image or a LUN, which no file system shows. */
    public boolean isOnCephOrLun() {
        return isOn(DiskLocation.CephImage.class) || isOn(DiskLocation.Lun.class);
    }

    /** Returns whether backups and snapshots contain the disk. */
    public boolean isBackedUp() {
        return kind == DiskKind.MIRRORED || isWritableShared();
    }

    /** Returns whether only one server may open the disk at a time (safety rule 21). */
    public boolean isWritableShared() {
        return kind == DiskKind.SHARED && !readOnly;
    }

    public boolean isUefiVariableStore() {
        return bus == DiskBus.FLASH;
    }

    public boolean isTpm() {
        return bus == DiskBus.TPM;
    }

    /**
     * Returns whether Belay added the disk to store UEFI variables or TPM state. The guest does not
     * see it as a disk.
     */
    public boolean isFirmwareStorage() {
        return isUefiVariableStore() || isTpm();
    }

    public DiskSpec withFormat(String newFormat) {
        return new DiskSpec(
                name, kind, path, newFormat, sizeMiB, readOnly, bus, fastPath, preallocate);
    }

    public DiskSpec withPath(String newPath) {
        return new DiskSpec(
                name,
                kind,
                Optional.of(newPath),
                format,
                sizeMiB,
                readOnly,
                bus,
                fastPath,
                preallocate);
    }

    public DiskSpec withSizeMiB(int newSizeMiB) {
        return new DiskSpec(
                name, kind, path, format, newSizeMiB, readOnly, bus, fastPath, preallocate);
    }

    public DiskSpec withoutPath() {
        return new DiskSpec(
                name, kind, Optional.empty(), "raw", sizeMiB, readOnly, bus, fastPath, preallocate);
    }

    /** The path of a mirrored disk is only the image that it began with. */
    public boolean isInSamePlaceAs(DiskSpec other) {
        return kind == other.kind && (!writesToPath() || path.equals(other.path));
    }
}
