package dev.belay.lab;

import static dev.belay.lab.FileExtent.BLOCK_BYTES;

import dev.belay.lab.ComponentFault.Component;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;

/**
 * One server's copy of a VM's mirrored disk in a {@link Lab}, and the ways to damage it. They work
 * whether or not the VM is running or the server is powered on, and survive a power cut. Offsets
 * and lengths are bytes of the disk. Every method throws {@link LabException} if it fails.
 */
public final class DiskCopy {
    /** The name of a {@link TestVm}'s disk. */
    static final String DEFAULT_DISK = "data";

    private static final String SUFFIX = ".raw";
    private static final int MAX_DAMAGED_BYTES = 1 << 20;

    /** A running node may replace a metadata file while it is being copied. */
    private static final int MAX_COPY_ATTEMPTS = 3;

    private final LabHandle lab;
    private final String server;
    private final String vm;
    private final String disk;
    private final Path disksDirectory;

    DiskCopy(LabHandle lab, String server, String vm, String disk, Path disksDirectory) {
        if (!lab.servers().contains(server)) {
            throw new LabUsageException(
                    "%s stores no disks; choose one of the servers: %s"
                            .formatted(server, String.join(", ", lab.servers())));
        }
        if (!disk.matches("\\w[\\w-]*")) {
            throw new LabUsageException(
                    "'%s' is not a disk name; `belay vm disks` lists the names".formatted(disk));
        }
        this.lab = lab;
        this.server = server;
        this.vm = LabPlan.requireValidVmName(vm);
        this.disk = disk;
        this.disksDirectory = disksDirectory;
    }

    /** Returns the path of the copy, which need not exist. */
    public Path file() {
        return directory().resolve(disk + SUFFIX);
    }

    private Path directory() {
        return disksDirectory.resolve("legs").resolve(vm);
    }

    private Path rememberedDirectory() {
        return lab.files(server).directory().resolve("remembered").resolve(vm);
    }

    /** Shortens the file to the given length, as a file system repair can. */
    public void truncate(long length) {
        change(() -> {
            long size = requireFileSize();
            if (length < 0 || length >= size) {
                throw new LabUsageException(
                        "the new length must be less than the disk's %d bytes".formatted(size));
            }
            try (var channel = FileChannel.open(file(), StandardOpenOption.WRITE)) {
                channel.truncate(length).force(true);
            }
        });
    }

    /** Deletes the file, and leaves the metadata files beside it. */
    public void delete() {
        change(() -> {
            var _ = requireFileSize();
            Files.delete(file());
            DurableFile.force(directory());
        });
    }

    /**
     * Saves the VM's whole directory on this server for {@link #rollBack}, in place of any earlier
     * state. Writes are not paused meanwhile.
     */
    public void remember() {
        change(() -> {
            requireDirectory();
            var saved = rememberedDirectory();
            var partial = Path.of(saved + ".new");
            copyDirectory(directory(), partial);
            LabStore.deleteTree(saved);
            Files.move(partial, saved);
        });
    }

    /**
     * Replaces the VM's whole directory with the one that {@link #remember} saved, as a restore of
     * the server's VM disk would. A running VM keeps its old files open, although they are deleted.
     */
    public void rollBack() {
        change(() -> {
            if (!Files.isDirectory(rememberedDirectory())) {
                throw new LabException(
                        "there is no earlier state to roll back to; first run `belay lab damage %s %s --remember --lab %s`"
                                .formatted(server, vm, lab.name()));
            }
            // Stage outside the directory of all copies, where Belay would see another VM's disks.
            var staging = disksDirectory.resolve("roll-back-" + vm);
            LabStore.deleteTree(staging);
            copyDirectory(rememberedDirectory(), staging.resolve("older"));
            Shell.run("sync", "--file-system", staging.toString());
            if (Files.exists(directory())) {
                Files.move(directory(), staging.resolve("newer"));
            }
            Files.move(staging.resolve("older"), directory());
            LabStore.deleteTree(staging);
            DurableFile.force(directory().resolve(".."));
        });
    }

    private static void copyDirectory(Path source, Path target) throws IOException {
        for (int attempt = 1; ; attempt++) {
            LabStore.deleteTree(target);
            Files.createDirectories(target);
            try {
                Shell.run("cp", "-aT", "--sparse=always", source.toString(), target.toString());
                return;
            } catch (LabException e) {
                if (attempt == MAX_COPY_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    /** Inverts the bytes through the file system, as another program would. The ctime changes. */
    public void edit(long offset, long length) {
        change(() -> {
            requireRange(offset, length);
            FileBytes.invert(file(), offset, (int) length);
        });
    }

    /**
     * Inverts the bytes on the drive, below the file system, so that no timestamp changes. The
     * range must have been written, because a hole has no place on the drive.
     */
    public void corrupt(long offset, long length) {
        change(() -> {
            requireRange(offset, length);
            lab.disks().drive(server).corrupt(locate(offset, offset + length));
            dropCachedPages();
        });
    }

    /**
     * Makes the drive fail all reads of the 4 KiB blocks that the range touches. A block recovers
     * when it is rewritten as a whole. The range must have been written, and the lab must have been
     * started with {@link LabOptions#withBadSectors}.
     */
    public void makeUnreadable(long offset, long length) {
        change(() -> {
            requireRange(offset, length);
            long from = offset / BLOCK_BYTES * BLOCK_BYTES;
            long to = Math.ceilDiv(offset + length, BLOCK_BYTES) * BLOCK_BYTES;
            lab.disks().drive(server).makeUnreadable(locate(from, to));
            dropCachedPages();
            if (!isUnreadable(offset)) {
                throw new LabException(
                        "offset %d of %s is still readable; if the guest has just rewritten it, choose another --offset"
                                .formatted(offset, file()));
            }
        });
    }

    /** Returns whether a read of the block at this offset fails now. */
    public boolean isUnreadable(long offset) {
        var _ = requireFileSize();
        try {
            var _ = FileBytes.readDirectly(file(), offset, 1);
            return false;
        } catch (IOException _) {
            // Belay may have set the file aside in the meantime, which is no read error.
            var _ = requireFileSize();
            return true;
        }
    }

    /**
     * Reads from the drive, past the page cache. The result is shorter if the file ends earlier.
     */
    public byte[] read(long offset, int length) {
        try {
            return FileBytes.readDirectly(file(), offset, length);
        } catch (IOException e) {
            throw new LabException("cannot read %s: %s".formatted(file(), e), e);
        }
    }

    /** Returns where a range of the file is stored on the drive. */
    private List<FileExtent> locate(long from, long to) {
        lab.disks().requireDisk(server);
        if (!Shell.run("stat", "--file-system", "--format=%T", file().toString())
                .startsWith("ext")) {
            throw new LabException(
                    "another file system covers the VM disk of %s; unmount it first"
                            .formatted(server));
        }
        var written = FileExtent.listAll(file()).stream().filter(FileExtent::isWritten).toList();
        var parts =
                written.stream()
                        .map(extent -> extent.clip(from, to))
                        .filter(extent -> extent.length() > 0)
                        .toList();
        if (parts.stream().mapToLong(FileExtent::length).sum() < to - from) {
            throw new LabException(
                    "bytes %d to %d of %s include a hole, which has no place on the drive; %s"
                            .formatted(from, to - 1, file(), dataHint(written, from)));
        }
        return parts;
    }

    private static String dataHint(List<FileExtent> written, long offset) {
        return written.stream()
                .filter(extent -> extent.fileEnd() > offset)
                .findFirst()
                .or(() -> written.reversed().stream().findFirst())
                .map(extent ->
                        "there is data at --offset %d --length %d"
                                .formatted(
                                        extent.fileOffset(),
                                        Math.min(extent.length(), MAX_DAMAGED_BYTES)))
                .orElse("let the guest write to the disk first");
    }

    /** Cached pages would hide the damage from programs that do not use direct I/O. */
    private void dropCachedPages() {
        Shell.run("dd", "if=" + file(), "iflag=nocache", "count=0");
    }

    private void requireRange(long offset, long length) {
        if (length < 1 || length > MAX_DAMAGED_BYTES) {
            throw new LabUsageException("the length must be from 1 byte to 1 MiB");
        }
        long size = requireFileSize();
        if (offset < 0 || offset > size - length) {
            throw new LabUsageException(
                    "the offset and length must be within the disk's %d bytes".formatted(size));
        }
    }

    private void requireDirectory() {
        if (!Files.isDirectory(directory())) {
            throw missingCopyError("VM " + vm);
        }
    }

    private long requireFileSize() {
        requireDirectory();
        try {
            return Files.size(file());
        } catch (IOException _) {
            throw missingCopyError("disk '%s' of VM %s".formatted(disk, vm));
        }
    }

    private LabException missingCopyError(String subject) {
        return new LabException(
                "%s has no copy of %s; `belay vm disks --lab %s` lists the copies of all mirrored disks"
                        .formatted(server, subject, lab.name()));
    }

    private interface Change {
        void apply() throws IOException;
    }

    /** Holds the disk's lock, so that no power cut or repair remounts the drive meanwhile. */
    private void change(Change change) {
        var markers = lab.faultMarkers(server);
        synchronized (markers.lockFor(Component.DISK)) {
            var fault = markers.faultOf(Component.DISK);
            if (fault.isPresent()) {
                throw new LabException(
                        "the disk on %1$s is broken (%2$s); run `belay lab repair %1$s disk --lab %3$s` first"
                                .formatted(server, fault.get().mode(), lab.name()));
            }
            try {
                change.apply();
            } catch (IOException e) {
                throw new LabException("cannot change %s: %s".formatted(directory(), e), e);
            }
        }
    }
}
