package dev.belay.lab;

import dev.belay.os.Waiting;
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
 * @param image holds the second file system
 * @param platter where the second file system is mounted
 * @param mount where the drive's own file system is mounted
 */
record CachedDrive(Path image, Path platter, Path mount) {
    /** From this exit code on, e2fsck could not repair everything. */
    private static final int NOT_REPAIRED = 4;

    private static final Duration RELEASE = Duration.ofSeconds(3);

    private Path disk() {
        return platter.resolve("disk.img");
    }

    /**
     * @param contents an ext4 image, which is moved; empty for a blank drive
     */
    void create(Optional<Path> contents) throws IOException {
        Files.createDirectories(platter);
        Files.createDirectories(mount);
        // Leaves space for a copy during a repair.
        format(image, "160G");
        mountPlatter();
        contents.ifPresentOrElse(
                from -> Shell.run("mv", from.toString(), disk().toString()),
                () -> format(disk(), "64G"));
        Shell.run("sync", "--file-system", platter.toString());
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
    private void mountPlatter() {
        Shell.run(
                "mount",
                "-o",
                "loop,discard,nobarrier,noinit_itable",
                image.toString(),
                platter.toString());
        // Avoids a second cache. Not every file system supports it.
        Shell.attempt(
                "",
                "losetup",
                "--direct-io=on",
                Shell.run("findmnt", "-n", "-o", "SOURCE", "--mountpoint", platter.toString())
                        .strip());
    }

    private void mountDisk() {
        Shell.run("mount", "-o", "loop,discard,noinit_itable", disk().toString(), mount.toString());
    }

    /** Drops all unflushed writes, and mounts what is left. */
    void cutPower() {
        FileSystemShutdown.of(platter);
        FileSystemShutdown.of(mount);
        unmount();
        detach(image, RELEASE);
        mountPlatter();
        mountDisk();
    }

    /** Repairs the file system after it has failed. */
    void repair() {
        Shell.attempt("", "umount", "--lazy", mount.toString());
        detach(disk(), Duration.ZERO);
        var check = Shell.attempt("", "e2fsck", "-f", "-y", disk().toString());
        if (check.code() >= NOT_REPAIRED) {
            throw new LabException(
                    "cannot repair the disk at %s: %s%s"
                            .formatted(mount, check.out(), check.err()));
        }
        Shell.run("sync", "--file-system", platter.toString());
        mountDisk();
    }

    void unmount() {
        Shell.attempt("", "umount", "--lazy", mount.toString(), platter.toString());
    }

    /**
     * While a process has a file open, mounting the same image would return the failed file system.
     */
    private static void detach(Path file, Duration patience) {
        if (!Waiting.until(
                patience,
                20,
                () -> Shell.run("losetup", "--associated", file.toString()).isBlank())) {
            Shell.run("cp", "--sparse=always", file.toString(), file + ".new");
            Shell.run("mv", file + ".new", file.toString());
        }
    }
}
