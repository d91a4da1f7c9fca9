package dev.belay.qemu.storage;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The storage behind one disk. Before a server opens a shared disk, the storage must reject every
 * earlier writer that did not close it (safety rule 21). A writer calls {@link #exclude}, opens
 * {@link #node}, calls {@link #recordWriter} before its first write, and finally {@link #release}.
 *
 * <p>All methods block. They throw a {@link HypervisorException} if the storage is not available.
 * {@code toString} returns the disk's path.
 */
public sealed interface DiskStorage permits FileStorage, DeviceStorage, CephStorage, LunStorage {
    static DiskStorage of(QemuSettings settings, VmName vm, DiskSpec disk, Epoch epoch) {
        return disk.kind().isCreatedByBelay()
                ? new FileStorage(settings, new DiskFiles(settings).file(vm, disk, epoch))
                : of(settings, disk);
    }

    /** Returns the storage of a shared or local disk. */
    static DiskStorage of(QemuSettings settings, DiskSpec disk) {
        return at(settings, disk.path().orElseThrow());
    }

    static DiskStorage at(QemuSettings settings, String path) {
        var location =
                DiskLocation.parse(path)
                        .orElseThrow(() ->
                                new HypervisorException(path + " is not a disk's path.", false));
        return switch (location) {
            case DiskLocation.File(var file) -> new FileStorage(settings, Path.of(file));
            case DiskLocation.BlockDevice(var file) -> new DeviceStorage(settings, Path.of(file));
            case DiskLocation.CephImage image -> new CephStorage(settings, image);
            case DiskLocation.Lun lun -> new LunStorage(lun);
        };
    }

    /** Throws if this server could not start a VM with the disk. */
    void check(DiskSpec disk);

    /** Returns who else uses the storage, so that it must not become a new disk of a VM. */
    Optional<String> findOtherUser() throws IOException;

    /**
     * Makes the storage reject the VM's earlier instances. It never evicts a later instance, so a
     * delayed call is harmless.
     *
     * @return why the writer has to wait, or empty if it may open the disk
     */
    Optional<String> exclude(Writer writer);

    /** Returns the options of QEMU's protocol node. */
    Map<String, Object> node();

    /** Returns what a confined process needs to open {@link #node}. */
    List<AccessGrant> grants(DiskSpec disk) throws IOException;

    /** Lets a later {@link #exclude} recognize the process that has just opened the disk. */
    default void recordWriter(Writer writer) {}

    /** Frees the disk for other writers. The writer's processes must have exited. */
    default void release(Writer writer) {}

    /** Returns the block device that holds the disk on this server. */
    default Optional<Path> blockDevice() {
        return Optional.empty();
    }

    /** Returns the size that the guest sees. */
    long sizeBytes(DiskSpec disk);

    /** Returns why this server may see another disk under the same path than the others do. */
    default Optional<String> findMissingMount() {
        return Optional.empty();
    }

    /** Returns a sign that the disk has a writer whose writes would not change its stamp. */
    default Optional<String> findWriter() {
        return Optional.empty();
    }

    /** Returns a text that differs after any server has started to write. */
    String writerStamp() throws IOException;
}
