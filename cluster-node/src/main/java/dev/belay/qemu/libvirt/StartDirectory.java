package dev.belay.qemu.libvirt;

import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * The files for one start of a VM through libvirt: a directory for QEMU, and a single-use ticket
 * file. {@link LibvirtHook} refuses the start if the ticket file is missing.
 *
 * <p>AppArmor lets every VM access every start directory. Each directory therefore has a random
 * name, which other VMs cannot guess.
 *
 * @param ticket the random name of the directory and of the ticket file
 */
public record StartDirectory(String ticket) {
    private static final Path ROOT = Path.of("/run/belay-libvirt");
    private static final int SECTOR_BYTES = 512;
    private static final Duration CHCON_TIMEOUT = Duration.ofSeconds(10);

    public static StartDirectory withRandomName() {
        return new StartDirectory(UUID.randomUUID().toString());
    }

    public static Optional<StartDirectory> fromLink(Path link) {
        try {
            return Optional.of(
                    new StartDirectory(String.valueOf(Files.readSymbolicLink(link).getFileName())));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    public Path path() {
        return ROOT.resolve(ticket);
    }

    /** Returns a disk's placeholder file (QEMU) or mount point (Xen). */
    public Path diskPath(int index) {
        return path().resolve("disk" + index);
    }

    Path tpmSocket() {
        return path().resolve("tpm.sock");
    }

    Path ticketFile() {
        return ROOT.resolve(ticket + ".ticket");
    }

    public void create(int diskCount) throws IOException {
        Files.setPosixFilePermissions(
                Files.createDirectories(ROOT), PosixFilePermissions.fromString("rwx--x--x"));
        Files.createDirectory(
                path(),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        for (int index = 0; index < diskCount; index++) {
            Files.write(diskPath(index), new byte[SECTOR_BYTES]);
        }
        Files.createFile(ticketFile());
    }

    /**
     * Changes the owner of all files. The directory comes last so that the new owner cannot swap a
     * file in the meantime.
     */
    void changeOwner(int uid) throws IOException {
        if (Files.exists(Path.of("/sys/fs/selinux/enforce"))) {
            // Set the SELinux labels here, because libvirt does not label paths in
            // qemu:commandline. A chcon failure can be ignored, because QEMU will report any denied
            // access.
            Tool.run(
                    CHCON_TIMEOUT,
                    List.of("chcon", "-R", "-t", "svirt_image_t", path().toString()));
        }
        try (var files = Files.list(path())) {
            for (var file : Stream.concat(files, Stream.of(path())).toList()) {
                Files.setAttribute(file, "unix:uid", uid, LinkOption.NOFOLLOW_LINKS);
            }
        }
    }

    /**
     * Removes the ticket file and the directory, after which libvirt cannot complete the start.
     * This method is idempotent.
     */
    public void remove() throws IOException {
        Files.deleteIfExists(ticketFile());
        if (Files.exists(path())) {
            Files.setAttribute(path(), "unix:uid", 0);
            // Do not recurse, because QEMU could replace a subdirectory with a symbolic link during
            // the deletion.
            try (var files = Files.list(path())) {
                for (var file : files.toList()) {
                    file.toFile().delete();
                }
            }
            path().toFile().delete();
        }
    }
}
