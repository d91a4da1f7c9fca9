package dev.belay.lab;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The disks that a lab's servers have for their VMs: one {@link CachedDrive} each.
 *
 * <p>Whatever {@code ip netns exec} starts sees a copy of this machine's mounts. What is mounted
 * later, as after a repair, gets there because the folder with all of these is a shared mount.
 *
 * @param labDirectory its folder
 */
record LabDisks(Path labDirectory) {

    private static final String FILLER_FILE = "filler";
    private static final int MAX_FILL_ATTEMPTS = 5;

    private Path mountRoot() {
        return labDirectory.resolve("disks");
    }

    /** Where a server's disk is mounted. */
    Path mountPoint(String server) {
        return mountRoot().resolve(server);
    }

    /** A recorded disk, which becomes the contents of the drive. */
    static Path savedImage(Path server) {
        return server.resolve("disk.img");
    }

    private Path savedImage(String server) {
        return savedImage(labDirectory.resolve(server));
    }

    CachedDrive drive(String server) {
        return new CachedDrive(
                labDirectory.resolve(server).resolve("drive.img"),
                mountRoot().resolve("." + server),
                mountPoint(server));
    }

    private Path unavailableMarker() {
        return labDirectory.resolve("no-disks");
    }

    boolean hasDisk(String server) {
        return Files.exists(savedImage(server)) || Files.exists(drive(server).backingImage());
    }

    // --- Making and removing -------------------------------------------------------------------

    /**
     * Gives a server its disk: the one whose file is there, or else an empty one.
     *
     * @return why it has none; then no other server gets one, either
     */
    Optional<String> tryAttach(String server) {
        var hadDisk = hasDisk(server);
        try {
            if (Files.exists(unavailableMarker())) {
                return Optional.of(Files.readString(unavailableMarker()));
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
            write(unavailableMarker(), reason);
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
            // First it is shared with nobody: those that see this machine's other mounts would get
            // whatever is mounted there twice.
            Shell.run("mount", "--make-private", directory);
            Shell.run("mount", "--make-shared", directory);
        }
    }

    /**
     * Returns a shell script that hides the other servers' disks in a node's mount namespace. Each
     * gets an empty file system on top, and Linux keeps that on top when the disk is mounted later.
     */
    String scriptToHideOtherDisks(String node, List<String> servers) {
        if (!Files.isDirectory(mountRoot()) || Files.exists(unavailableMarker())) {
            return "";
        }
        return servers.stream()
                .filter(server -> !server.equals(node))
                .map(server -> mountPoint(server).toString().replace("'", "'\\''"))
                .map("mkdir -p '%1$s'; mount -t tmpfs -o ro hidden '%1$s'\n"::formatted)
                .collect(Collectors.joining());
    }

    private static boolean isMounted(Path directory) {
        return Shell.tryRun("", "findmnt", "--mountpoint", directory.toString()).isOk();
    }

    /**
     * Thaws all disks, so that processes that wait for one go on: until then they cannot be killed.
     */
    void thawAll() {
        if (isMounted(mountRoot())) {
            try (var directories = Files.list(mountRoot())) {
                directories.forEach(LabDisks::thaw);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /** Unmounts all disks. A process that still has a file open there keeps it for itself. */
    void unmountAll() {
        if (isMounted(mountRoot())) {
            Shell.run("umount", "--recursive", "--lazy", mountRoot().toString());
        }
    }

    // --- Breaking and mending ------------------------------------------------------------------

    /** Refuses a server that has no disk of its own. */
    void requireDisk(String server) {
        if (!hasDisk(server)) {
            throw new LabException(
                    "cannot inject a disk fault because %s has no dedicated VM disk: %s"
                            .formatted(
                                    server,
                                    Files.exists(unavailableMarker())
                                            ? read(unavailableMarker())
                                            : "only servers in a newly created lab have one"));
        }
    }

    void shutDown(String server) {
        FileSystemShutdown.shutDown(mountPoint(server));
    }

    /** Lets all writes to a disk hang. Returns once all that was written before is on it. */
    void freeze(String server) {
        Shell.run("fsfreeze", "--freeze", mountPoint(server).toString());
    }

    /** Lets writes to a disk go on. Does nothing if it is not frozen. */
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
            // The node may free some blocks meanwhile.
            for (int attempt = 0; attempt < MAX_FILL_ATTEMPTS && store.getUsableSpace() > 0; attempt++) {
                length += store.getUsableSpace();
                // The command ends with an error when the last block is taken.
                Shell.tryRun(
                        "", "fallocate", "--length", Long.toString(length), filler.toString());
            }
            // The fault outlasts a power cut.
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

    /** Does what the kernel does when it comes upon a mistake in the file system. */
    void makeReadOnly(String server) {
        var directory = mountPoint(server).toString();
        var device = Shell.run("findmnt", "-n", "-o", "SOURCE", "--mountpoint", directory).strip();
        Shell.run("mount", "-o", "remount,errors=remount-ro", directory);
        write(
                Path.of("/sys/fs/ext4")
                        .resolve(Path.of(device).getFileName())
                        .resolve("trigger_fs_error"),
                "injected by the lab");
    }

    // --- Files ---------------------------------------------------------------------------------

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
