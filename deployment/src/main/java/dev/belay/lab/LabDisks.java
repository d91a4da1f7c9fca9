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
 * @param lab its folder
 */
record LabDisks(Path lab) {

    private static final String FILLER = "filler";
    private static final int FILLINGS = 5;

    private Path all() {
        return lab.resolve("disks");
    }

    /** Where a server's disk is mounted. */
    Path folder(String server) {
        return all().resolve(server);
    }

    /** A recorded disk, which becomes the contents of the drive. */
    static Path image(Path server) {
        return server.resolve("disk.img");
    }

    private Path image(String server) {
        return image(lab.resolve(server));
    }

    CachedDrive drive(String server) {
        return new CachedDrive(
                lab.resolve(server).resolve("drive.img"),
                all().resolve("." + server),
                folder(server));
    }

    private Path whyNone() {
        return lab.resolve("no-disks");
    }

    boolean has(String server) {
        return Files.exists(image(server)) || Files.exists(drive(server).image());
    }

    // --- Making and removing -------------------------------------------------------------------

    /**
     * Gives a server its disk: the one whose file is there, or else an empty one.
     *
     * @return why it has none; then no other server gets one, either
     */
    Optional<String> plug(String server) {
        var kept = has(server);
        try {
            if (Files.exists(whyNone())) {
                return Optional.of(Files.readString(whyNone()));
            }
            Files.createDirectories(lab.resolve(server));
            share();
            drive(server).create(Optional.of(image(server)).filter(Files::exists));
            return Optional.empty();
        } catch (LabException e) {
            if (kept) {
                throw e;
            }
            var why = String.valueOf(e.getMessage());
            note(whyNone(), why);
            drive(server).unmount();
            delete(drive(server).image());
            return Optional.of(why);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void share() throws IOException {
        var folder = Files.createDirectories(all()).toString();
        if (!isMounted(all())) {
            Shell.run("mount", "--bind", folder, folder);
            // First it is shared with nobody: those that see this machine's other mounts would get
            // whatever is mounted there twice.
            Shell.run("mount", "--make-private", folder);
            Shell.run("mount", "--make-shared", folder);
        }
    }

    /**
     * Returns a shell script that hides the other servers' disks in a node's mount namespace. Each
     * gets an empty file system on top, and Linux keeps that on top when the disk is mounted later.
     */
    String hideFrom(String node, List<String> servers) {
        if (!Files.isDirectory(all()) || Files.exists(whyNone())) {
            return "";
        }
        return servers.stream()
                .filter(server -> !server.equals(node))
                .map(server -> folder(server).toString().replace("'", "'\\''"))
                .map("mkdir -p '%1$s'; mount -t tmpfs -o ro hidden '%1$s'\n"::formatted)
                .collect(Collectors.joining());
    }

    private static boolean isMounted(Path folder) {
        return Shell.attempt("", "findmnt", "--mountpoint", folder.toString()).isOk();
    }

    /**
     * Thaws all disks, so that processes that wait for one go on: until then they cannot be killed.
     */
    void thawAll() {
        if (isMounted(all())) {
            try (var folders = Files.list(all())) {
                folders.forEach(LabDisks::thaw);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /** Unmounts all disks. A process that still has a file open there keeps it for itself. */
    void unplugAll() {
        if (isMounted(all())) {
            Shell.run("umount", "--recursive", "--lazy", all().toString());
        }
    }

    // --- Breaking and mending ------------------------------------------------------------------

    /** Refuses a server that has no disk of its own. */
    void require(String server) {
        if (!has(server)) {
            throw new LabException(
                    "cannot inject a disk fault because %s has no dedicated VM disk: %s"
                            .formatted(
                                    server,
                                    Files.exists(whyNone())
                                            ? read(whyNone())
                                            : "only servers in a newly created lab have one"));
        }
    }

    void shutDown(String server) {
        FileSystemShutdown.of(folder(server));
    }

    /** Lets all writes to a disk hang. Returns once all that was written before is on it. */
    void freeze(String server) {
        Shell.run("fsfreeze", "--freeze", folder(server).toString());
    }

    /** Lets writes to a disk go on. Does nothing if it is not frozen. */
    void thaw(String server) {
        thaw(folder(server));
    }

    private static void thaw(Path folder) {
        Shell.attempt("", "fsfreeze", "--unfreeze", folder.toString());
    }

    void fill(String server) {
        var filler = folder(server).resolve(FILLER);
        try {
            var store = Files.getFileStore(folder(server));
            long length = 0;
            // The node may free some blocks meanwhile.
            for (int tries = 0; tries < FILLINGS && store.getUsableSpace() > 0; tries++) {
                length += store.getUsableSpace();
                // The command ends with an error when the last block is taken.
                Shell.attempt(
                        "", "fallocate", "--length", Long.toString(length), filler.toString());
            }
            // The fault outlasts a power cut.
            Shell.run("sync", filler.toString());
            var left = store.getUsableSpace();
            if (left > 0) {
                throw new LabException(
                        "cannot fill the disk on %s: %d bytes are still free"
                                .formatted(server, left));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void makeRoom(String server) {
        delete(folder(server).resolve(FILLER));
    }

    /** Does what the kernel does when it comes upon a mistake in the file system. */
    void makeReadOnly(String server) {
        var folder = folder(server).toString();
        var device = Shell.run("findmnt", "-n", "-o", "SOURCE", "--mountpoint", folder).strip();
        Shell.run("mount", "-o", "remount,errors=remount-ro", folder);
        note(
                Path.of("/sys/fs/ext4")
                        .resolve(Path.of(device).getFileName())
                        .resolve("trigger_fs_error"),
                "injected by the lab");
    }

    // --- Files ---------------------------------------------------------------------------------

    private static void note(Path file, String text) {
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
