package dev.belay.qemu.storage;

import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.Mounts;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A file. Its lock excludes earlier writers: a file server grants the lock only once it no longer
 * accepts the writes of the previous holder. {@link SharedDiskInspector} checks that assumption.
 */
record FileStorage(QemuSettings settings, Path file) implements DiskStorage {
    @Override
    public void check(DiskSpec disk) {
        if (BlockDevices.isBlockDevice(file)) {
            throw new HypervisorException(
                    "%s is a block device. Name it by its path in /dev, or as lun:WWID."
                            .formatted(file),
                    true);
        }
        if (disk.isWritableShared()) {
            requireMount();
        }
    }

    private void requireMount() {
        if (!settings.storage().trustsFileLocks()) {
            findMissingMount()
                    .ifPresent(reason -> {
                        throw new HypervisorException(reason, true);
                    });
        }
    }

    /** Another writer shows when the VM starts, because the file cannot be locked. */
    @Override
    public Optional<String> findOtherUser() {
        return Optional.empty();
    }

    /** A file below an empty mount point is not the one that other servers see. */
    @Override
    public Optional<String> findMissingMount() {
        return Mounts.read().describeMissingMount(file);
    }

    /**
     * Returns why the file's mount would accept late writes.
     *
     * @param existing the file, or its directory if the file does not exist yet
     */
    Optional<String> findMountHazard(Path existing) throws IOException {
        if (settings.storage().trustsFileLocks()) {
            return Optional.empty();
        }
        var mount = NfsMount.of(existing);
        return mount.isPresent() ? mount.get().hazard() : findMissingMount();
    }

    @Override
    public Optional<String> exclude(Writer writer) {
        requireMount();
        return Optional.empty();
    }

    @Override
    public Map<String, Object> node() {
        return localNode("file", file, DiskFiles.supportsDirectIo(file));
    }

    /**
     * Never uses io_uring, because its writes can complete after the process has been killed
     * (safety rules 6, 19).
     */
    static Map<String, Object> localNode(String driver, Path file, boolean usesDirectIo) {
        return new TreeMap<>(
                Map.of(
                        "driver",
                        driver,
                        "filename",
                        file.toString(),
                        "locking",
                        "on",
                        "aio",
                        usesDirectIo ? "native" : "threads",
                        "cache",
                        Map.of("direct", usesDirectIo)));
    }

    @Override
    public List<AccessGrant> grants(DiskSpec disk) {
        return List.of(AccessGrant.disk(file, disk.readOnly()));
    }

    @Override
    public long sizeBytes(DiskSpec disk) {
        return new QemuImg(settings).sizeBytes(disk);
    }

    @Override
    public String writerStamp() throws IOException {
        // Opening the file makes an NFS client refresh its cached attributes.
        try (var _ = FileChannel.open(file)) {
            return new TreeMap<>(Files.readAttributes(file, "unix:ino,ctime,size")).toString();
        }
    }

    @Override
    public String toString() {
        return file.toString();
    }
}
