package dev.belay.lab;

import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * A file system on a simulated drive with a volatile write cache.
 *
 * <p>The drive is a file, {@code disk.img}, whose dirty pages are the cache: a flush of its loop
 * device writes them out. That file lies in a second file system, so shutting that one down drops
 * exactly what was not flushed, including overwrites that bypassed the page cache above.
 *
 * @param backingImage holds the second file system
 * @param backingMountPoint where the second file system is mounted
 * @param mountPoint where the drive's own file system is mounted
 */
record CachedDrive(Path backingImage, Path backingMountPoint, Path mountPoint) {
    /** From this exit code on, e2fsck could not repair everything. */
    private static final int FSCK_UNCORRECTED = 4;

    private static final Duration DETACH_TIMEOUT = Duration.ofSeconds(3);

    private Path diskImage() {
        return backingMountPoint.resolve("disk.img");
    }

    /**
     * @param contents an ext4 image, which is moved; empty for a blank drive
     */
    void create(Optional<Path> contents) throws IOException {
        Files.createDirectories(backingMountPoint);
        Files.createDirectories(mountPoint);
        // Leaves space for a copy during a repair.
        format(backingImage, "160G");
        mountBackingFileSystem();
        contents.ifPresentOrElse(
                image -> Shell.run("mv", image.toString(), diskImage().toString()),
                () -> format(diskImage(), "64G"));
        Shell.run("sync", "--file-system", backingMountPoint.toString());
        mountDisk();
    }

    /** Few inodes, because their tables are written in the background. */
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

    /** The real machine keeps its power, so flushes need not reach its disk. */
    private void mountBackingFileSystem() {
        Shell.run(
                "mount",
                "-o",
                "loop,discard,nobarrier,noinit_itable",
                backingImage.toString(),
                backingMountPoint.toString());
        // Avoids a second cache. Not every file system supports it.
        Shell.tryRun(
                "",
                "losetup",
                "--direct-io=on",
                Shell.run("findmnt", "-n", "-o", "SOURCE", "--mountpoint", backingMountPoint.toString())
                        .strip());
    }

    private void mountDisk() {
        Shell.run("mount", "-o", "loop,discard,noinit_itable", diskImage().toString(), mountPoint.toString());
    }

    /** Drops all unflushed writes, and mounts what is left. */
    void cutPower() {
        FileSystemShutdown.shutDown(backingMountPoint);
        FileSystemShutdown.shutDown(mountPoint);
        unmount();
        detachLoopDevice(backingImage, DETACH_TIMEOUT);
        mountBackingFileSystem();
        mountDisk();
    }

    /** Repairs the file system after it has failed. */
    void repair() {
        Shell.tryRun("", "umount", "--lazy", mountPoint.toString());
        detachLoopDevice(diskImage(), Duration.ZERO);
        var fsckResult = Shell.tryRun("", "e2fsck", "-f", "-y", diskImage().toString());
        if (fsckResult.exitCode() >= FSCK_UNCORRECTED) {
            throw new LabException(
                    "cannot repair the disk at %s: %s%s"
                            .formatted(mountPoint, fsckResult.out(), fsckResult.err()));
        }
        Shell.run("sync", "--file-system", backingMountPoint.toString());
        mountDisk();
    }

    void unmount() {
        Shell.tryRun("", "umount", "--lazy", mountPoint.toString(), backingMountPoint.toString());
    }

    /**
     * While a process has a file open, mounting the same image would return the failed file system.
     */
    private static void detachLoopDevice(Path file, Duration timeout) {
        if (!Await.until(
                timeout,
                20,
                () -> Shell.run("losetup", "--associated", file.toString()).isBlank())) {
            Shell.run("cp", "--sparse=always", file.toString(), file + ".new");
            Shell.run("mv", file + ".new", file.toString());
        }
    }
}
