package dev.belay.lab;

import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * A file system on a simulated drive with a volatile write cache.
 *
 * <p>The drive is a loop device over {@code disk.img}, a file in a separate backing file system.
 * The file's dirty pages act as the write cache, and flushing the loop device writes them out. A
 * forced shutdown of the backing file system therefore drops exactly the unflushed writes,
 * including writes that used direct I/O.
 *
 * @param backingImage the image file of the backing file system
 * @param mountPoint where the drive's own file system is mounted
 * @param supportsBadSectors whether the backing file system is that of {@link BadSectors}
 */
record CachedDrive(
        Path backingImage, Path backingMountPoint, Path mountPoint, boolean supportsBadSectors) {
    /** Leaves space for two drive images, because awaitDetachOrReplaceImage may make a copy. */
    private static final long BACKING_BYTES = 160L << 30;

    /** The lowest e2fsck exit code that indicates remaining errors. */
    private static final int FSCK_UNCORRECTED = 4;

    private static final Duration DETACH_TIMEOUT = Duration.ofSeconds(3);

    private Path driveImage() {
        return backingMountPoint.resolve("disk.img");
    }

    private BadSectors badSectors() {
        return new BadSectors(backingImage, backingMountPoint, BACKING_BYTES);
    }

    /**
     * Creates and mounts the drive.
     *
     * @param initialImage an ext4 image to move into place, or empty for a blank drive
     */
    void create(Optional<Path> initialImage) throws IOException {
        Files.createDirectories(backingMountPoint);
        Files.createDirectories(mountPoint);
        if (supportsBadSectors) {
            badSectors().format();
        } else {
            format(backingImage, Long.toString(BACKING_BYTES));
        }
        mountBackingFileSystem();
        initialImage.ifPresentOrElse(
                image -> Shell.run("mv", image.toString(), driveImage().toString()),
                () -> format(driveImage(), "64G"));
        Shell.run("sync", "--file-system", backingMountPoint.toString());
        mountDrive();
    }

    /**
     * Creates an ext4 image with few inodes, to limit the background writes that initialize the
     * inode tables.
     */
    private static void format(Path file, String size) {
        Shell.run("truncate", "--size", size, file.toString());
        Shell.run(
                "mkfs.ext4",
                "-q",
                "-m",
                "0",
                "-i",
                "4194304",
                "-J",
                "size=64",
                "-E",
                "lazy_journal_init=1",
                file.toString());
    }

    /**
     * Mounts ext4 without barriers. Power cuts are only simulated, so flushes need not reach the
     * host's disk. XFS has no such option.
     */
    private void mountBackingFileSystem() {
        if (supportsBadSectors) {
            badSectors().mount();
        } else {
            Shell.run(
                    "mount",
                    "-o",
                    "loop,discard,nobarrier,noinit_itable",
                    backingImage.toString(),
                    backingMountPoint.toString());
        }
        // Direct I/O avoids double caching. Ignore failures, because not every file system supports
        // it.
        Shell.tryRun("", "losetup", "--direct-io=on", deviceAt(backingMountPoint));
    }

    static String deviceAt(Path directory) {
        return Shell.run("findmnt", "-n", "-o", "SOURCE", "--mountpoint", directory.toString())
                .strip();
    }

    private void mountDrive() {
        Shell.run(
                "mount",
                "-o",
                "loop,discard,noinit_itable",
                driveImage().toString(),
                mountPoint.toString());
    }

    /** Drops all unflushed writes and remounts the drive. */
    void cutPower() {
        FileSystemShutdown.shutDown(backingMountPoint);
        FileSystemShutdown.shutDown(mountPoint);
        unmount();
        awaitDetachOrReplaceImage(backingImage, DETACH_TIMEOUT);
        mountBackingFileSystem();
        mountDrive();
    }

    /** Inverts the bytes that the extents occupy, without the knowledge of their file system. */
    void corrupt(List<FileExtent> extents) throws IOException {
        for (var extent : extents) {
            FileBytes.invert(driveImage(), extent.deviceOffset(), Math.toIntExact(extent.length()));
        }
    }

    /** Fails all reads of the extents, which must be whole blocks, until they are rewritten. */
    void makeUnreadable(List<FileExtent> extents) throws IOException {
        if (!supportsBadSectors) {
            throw new LabException(
                    "the drives in this lab cannot have unreadable sectors; start the lab with `belay lab up --bad-sectors`");
        }
        badSectors().insertInto(driveImage(), extents);
    }

    void repair() {
        Shell.tryRun("", "umount", "--lazy", mountPoint.toString());
        awaitDetachOrReplaceImage(driveImage(), Duration.ZERO);
        var fsckResult = Shell.tryRun("", "e2fsck", "-f", "-y", driveImage().toString());
        if (fsckResult.exitCode() >= FSCK_UNCORRECTED) {
            throw new LabException(
                    "cannot repair the disk at %s: %s%s"
                            .formatted(mountPoint, fsckResult.out(), fsckResult.err()));
        }
        Shell.run("sync", "--file-system", backingMountPoint.toString());
        mountDrive();
    }

    void unmount() {
        Shell.tryRun("", "umount", "--lazy", mountPoint.toString(), backingMountPoint.toString());
    }

    /**
     * Waits until the image's loop device is released. Mounting the image any earlier would reuse
     * that device, whose file system has failed. If the wait times out, this method replaces the
     * image with a copy, which gets a new loop device.
     */
    private static void awaitDetachOrReplaceImage(Path file, Duration timeout) {
        if (!Await.until(
                timeout,
                20,
                () -> Shell.run("losetup", "--associated", file.toString()).isBlank())) {
            // A clone keeps unreadable sectors, on which a plain copy would fail.
            Shell.run("cp", "--reflink=auto", "--sparse=always", file.toString(), file + ".new");
            Shell.run("mv", file + ".new", file.toString());
        }
    }
}
