package dev.belay.model;

import java.util.Optional;

/**
 * One disk.
 *
 * @param name unique in the VM, letters, digits and '-'
 * @param path absolute path of the file (SHARED, LOCAL) or of the image that it begins as
 *     (EPHEMERAL, MIRRORED; may be absent). That may be the {@link ClusterImage#reference} of one
 *     of the cluster, too
 * @param format that of the file at path: {@code raw} or {@code qcow2}. It may be empty in a user's
 *     request, until a server has looked at the file; once the VM exists, it stays as it is
 * @param sizeMiB least size of an EPHEMERAL or MIRRORED disk; 0: as large as the image or file
 * @param readOnly the guest cannot write it, so that several VMs may have it; SHARED and LOCAL only
 * @param bus how the guest sees it
 * @param fastPath QEMU opens the local file itself, bypassing the storage daemon
 * @param preallocate TRIM frees no space, and each copy of a MIRRORED disk reserves its full size
 */
public record DiskSpec(
        String name,
        DiskKind kind,
        Optional<String> path,
        String format,
        int sizeMiB,
        boolean readOnly,
        DiskBus bus,
        boolean fastPath,
        boolean preallocate) {
    /**
     * The flash memory of a VM with Secure Boot. As a mirrored disk it is copied, saved and kept
     * with the others. Without an image it begins as the one that came with its server's UEFI.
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

    /** The state of a TPM. As a mirrored disk it is replicated and backed up with the others. */
    public static final DiskSpec TPM_STATE =
            new DiskSpec(
                    "tpm-state", DiskKind.MIRRORED, Optional.empty(), "raw", 1, false, DiskBus.TPM);

    /** A disk that the guest can write. */
    public DiskSpec(String name, DiskKind kind, Optional<String> path, String format, int sizeMiB) {
        this(name, kind, path, format, sizeMiB, false);
    }

    /** A disk as the guest usually sees it. */
    public DiskSpec(
            String name,
            DiskKind kind,
            Optional<String> path,
            String format,
            int sizeMiB,
            boolean readOnly) {
        this(name, kind, path, format, sizeMiB, readOnly, DiskBus.VIRTIO);
    }

    /** A thin disk on the default path. */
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

    /** Whether the guest writes into the file at {@code path} itself. */
    public boolean writesToPath() {
        return !kind.isMade() && !readOnly;
    }

    public boolean isFlash() {
        return bus == DiskBus.FLASH;
    }

    public boolean isTpm() {
        return bus == DiskBus.TPM;
    }

    /** Whether Belay added the disk to store firmware state, so that the guest sees no disk. */
    public boolean isInternal() {
        return isFlash() || isTpm();
    }

    public DiskSpec withFormat(String newFormat) {
        return new DiskSpec(name, kind, path, newFormat, sizeMiB, readOnly, bus, fastPath, preallocate);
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
        return new DiskSpec(name, kind, path, format, newSizeMiB, readOnly, bus, fastPath, preallocate);
    }

    public DiskSpec withoutPath() {
        return new DiskSpec(
                name, kind, Optional.empty(), "raw", sizeMiB, readOnly, bus, fastPath, preallocate);
    }
}
