package dev.belay.lab;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The disks on which the servers of a {@link Lab} store their VMs. Each disk is a file system on
 * its own simulated drive ({@link CachedDrive}).
 *
 * <p>{@code ip netns exec} gives each node its own copy of the host's mounts. The disks' parent
 * directory is a shared mount, so that later remounts propagate to those copies.
 */
record LabDisks(Path labDirectory) {

    private static final String FILLER_FILE = "filler";
    private static final int MAX_FILL_ATTEMPTS = 5;

    private Path mountRoot() {
        return labDirectory.resolve("disks");
    }

    Path mountPoint(String server) {
        return mountRoot().resolve(server);
    }

    /** Returns the path of the optional image that provides the drive's initial contents. */
    static Path savedImageIn(Path serverDirectory) {
        return serverDirectory.resolve("disk.img");
    }

    private Path savedImage(String server) {
        return savedImageIn(labDirectory.resolve(server));
    }

    CachedDrive drive(String server) {
        return new CachedDrive(
                labDirectory.resolve(server).resolve("drive.img"),
                mountRoot().resolve("." + server),
                mountPoint(server),
                Files.exists(badSectorsMarker()));
    }

    private Path badSectorsMarker() {
        return labDirectory.resolve("bad-sectors");
    }

    /** Lets the drives have unreadable sectors. Must be called before any disk is attached. */
    void enableBadSectors() {
        BadSectors.requireTools();
        write(badSectorsMarker(), "");
    }

    private Path attachFailureMarker() {
        return labDirectory.resolve("no-disks");
    }

    boolean hasDisk(String server) {
        return Files.exists(savedImage(server)) || Files.exists(drive(server).backingImage());
    }

    /**
     * Attaches a disk to a server. The disk is blank unless the server has a saved image. If a
     * blank disk cannot be attached, the reason is stored in a marker file, and all later calls
     * return the same reason.
     *
     * @return the reason for the failure, or empty on success
     * @throws LabException if an existing disk cannot be attached
     */
    Optional<String> tryAttach(String server) {
        var hadDisk = hasDisk(server);
        try {
            if (Files.exists(attachFailureMarker())) {
                return Optional.of(Files.readString(attachFailureMarker()));
            }
            Files.createDirectories(labDirectory.resolve(server));
            createSharedMount();
            drive(server).create(Optional.of(savedImage(server)).filter(Files::exists));
            return Optional.empty();
        } catch (LabException e) {
            if (hadDisk) {
                throw e;
            }
            var reason = String.valueOf(e.getMessage());
            write(attachFailureMarker(), reason);
            drive(server).unmount();
            delete(drive(server).backingImage());
            return Optional.of(reason);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void createSharedMount() throws IOException {
        var directory = Files.createDirectories(mountRoot()).toString();
        if (!isMounted(mountRoot())) {
            Shell.run("mount", "--bind", directory, directory);
            // Detach this mount from its parent's propagation group first. Otherwise the group's
            // members would receive each mount twice.
            Shell.run("mount", "--make-private", directory);
            Shell.run("mount", "--make-shared", directory);
        }
    }

    /**
     * Returns a shell script that hides the other servers' disks in a node's mount namespace. The
     * script covers each mount point with an empty tmpfs, which stays on top even if the disk is
     * mounted later.
     */
    String scriptToHideOtherDisks(String node, List<String> servers) {
        if (!Files.isDirectory(mountRoot()) || Files.exists(attachFailureMarker())) {
            return "";
        }
        return servers.stream()
                .filter(server -> !server.equals(node))
                .map(server -> mountPoint(server).toString().replace("'", "'\\''"))
                .map("mkdir -p '%1$s'; mount -t tmpfs -o ro hidden '%1$s'\n"::formatted)
                .collect(joining());
    }

    private static boolean isMounted(Path directory) {
        return Shell.tryRun("", "findmnt", "--mountpoint", directory.toString()).isOk();
    }

    /** Thaws all disks, because a process that is blocked on a frozen disk cannot be killed. */
    void thawAll() {
        if (isMounted(mountRoot())) {
            try (var directories = Files.list(mountRoot())) {
                directories.forEach(LabDisks::thaw);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /** Unmounts all disks lazily, so open files stay usable. */
    void unmountAll() {
        if (isMounted(mountRoot())) {
            Shell.run("umount", "--recursive", "--lazy", mountRoot().toString());
        }
    }

    void requireDisk(String server) {
        if (!hasDisk(server)) {
            throw new LabException(
                    "cannot inject a disk fault because %s has no dedicated VM disk: %s"
                            .formatted(
                                    server,
                                    Files.exists(attachFailureMarker())
                                            ? read(attachFailureMarker())
                                            : "only servers in a newly created lab have one"));
        }
    }

    void shutDownFileSystem(String server) {
        FileSystemShutdown.shutDown(mountPoint(server));
    }

    /** Flushes a disk and blocks all further writes to it. */
    void freeze(String server) {
        Shell.run("fsfreeze", "--freeze", mountPoint(server).toString());
    }

    /** Does nothing if the disk is not frozen. */
    void thaw(String server) {
        thaw(mountPoint(server));
    }

    private static void thaw(Path directory) {
        Shell.tryRun("", "fsfreeze", "--unfreeze", directory.toString());
    }

    void fill(String server) {
        var filler = mountPoint(server).resolve(FILLER_FILE);
        try {
            var store = Files.getFileStore(mountPoint(server));
            long length = 0;
            // Retry, because the node may free blocks concurrently.
            for (int attempt = 0;
                    attempt < MAX_FILL_ATTEMPTS && store.getUsableSpace() > 0;
                    attempt++) {
                length += store.getUsableSpace();
                // Ignore failures, because running out of space is the goal.
                Shell.tryRun("", "fallocate", "--length", Long.toString(length), filler.toString());
            }
            // Flush the filler, so that the disk is still full after a power cut.
            Shell.run("sync", filler.toString());
            var freeBytes = store.getUsableSpace();
            if (freeBytes > 0) {
                throw new LabException(
                        "cannot fill the disk on %s: %d bytes are still free"
                                .formatted(server, freeBytes));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void removeFiller(String server) {
        delete(mountPoint(server).resolve(FILLER_FILE));
    }

    /** Triggers an ext4 error, which makes the kernel remount the file system read-only. */
    void makeReadOnly(String server) {
        var directory = mountPoint(server).toString();
        var device = CachedDrive.deviceAt(mountPoint(server));
        Shell.run("mount", "-o", "remount,errors=remount-ro", directory);
        write(
                Path.of("/sys/fs/ext4")
                        .resolve(Path.of(device).getFileName())
                        .resolve("trigger_fs_error"),
                "injected by the lab");
    }

    private static void write(Path file, String text) {
        try {
            Files.writeString(file, text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void delete(Path file) {
        try {
            Files.deleteIfExists(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
