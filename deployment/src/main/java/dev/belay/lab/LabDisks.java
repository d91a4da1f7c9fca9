package dev.belay.lab;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Optional;

/**
 * The disks that a lab's servers have for their VMs: each an ext4 file system in a sparse file of
 * the server's folder, on a loop device that goes when it is unmounted.
 *
 * <p>Whatever {@code ip netns exec} starts sees a copy of this machine's mounts. What is mounted
 * later, as after a repair, gets there because the folder with all of these is a shared mount.
 *
 * @param lab its folder
 */
record LabDisks(Path lab) {
    private static final String SIZE = "64G";

    /**
     * There are few inodes, as tables for many, which fill up in the background, would take a
     * gigabyte.
     */
    private static final String BYTES_PER_INODE = "4194304";

    private static final String FILLER = "filler";
    private static final int FILLINGS = 5;

    /** From this exit code on e2fsck could not mend everything. */
    private static final int NOT_MENDED = 4;

    private Path all() {
        return lab.resolve("disks");
    }

    /** Where a server's disk is mounted. */
    Path folder(String server) {
        return all().resolve(server);
    }

    static Path image(Path server) {
        return server.resolve("disk.img");
    }

    private Path image(String server) {
        return image(lab.resolve(server));
    }

    private Path whyNone() {
        return lab.resolve("no-disks");
    }

    boolean has(String server) {
        return Files.exists(image(server));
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
            if (!kept) {
                make(image(server).toString());
            }
            mount(server);
            return Optional.empty();
        } catch (LabException e) {
            if (kept) {
                throw e;
            }
            var why = String.valueOf(e.getMessage());
            note(whyNone(), why);
            delete(image(server));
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

    private static void make(String image) {
        Shell.run("truncate", "--size", SIZE, image);
        Shell.run(
                "mkfs.ext4",
                "-q",
                "-m",
                "0",
                "-i",
                BYTES_PER_INODE,
                "-E",
                "lazy_journal_init=1",
                image);
    }

    private void mount(String server) throws IOException {
        var folder = Files.createDirectories(folder(server)).toString();
        Shell.run("mount", "-o", "loop,discard", image(server).toString(), folder);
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

    /** Replaces a disk whose file system has failed. What was on it is kept. */
    void replace(String server) {
        var image = image(server);
        Shell.attempt("", "umount", "--lazy", folder(server).toString());
        try {
            if (!Shell.run("losetup", "--associated", image.toString()).isBlank()) {
                // Processes have files open there. With the same file underneath, the kernel would
                // give us their broken file system again.
                var copy = image.resolveSibling("disk.img.new");
                Shell.run("cp", "--sparse=always", image.toString(), copy.toString());
                Files.move(copy, image, StandardCopyOption.ATOMIC_MOVE);
            }
            var check = Shell.attempt("", "e2fsck", "-f", "-y", image.toString());
            if (check.code() >= NOT_MENDED) {
                throw new LabException(
                        "cannot repair the disk on %s: %s%s"
                                .formatted(server, check.out(), check.err()));
            }
            mount(server);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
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
