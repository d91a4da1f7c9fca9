package dev.belay.qemu.replica;

import dev.belay.model.spec.VmSpec;
import dev.belay.os.Directories;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.TpmSlots;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;

/** Prepares the command line, working directory and state of swtpm, which emulates a VM's TPM. */
public record TpmEmulator(QemuSettings settings, Replica replica) {
    public List<String> command() {
        return command(settings, replica.spec(), replica.files().tpmSocket());
    }

    /**
     * Returns the command line. Belay's bundled swtpm is preferred, because the swtpm installed on
     * the server would irreversibly upgrade the state's format. However, a VM that was adopted from
     * libvirt and has a TPM profile uses the installed swtpm. The bundled swtpm cannot load such a
     * VM's state.
     */
    public static List<String> command(QemuSettings settings, VmSpec spec, Path socket) {
        boolean hasProfile =
                spec.adopted().isPresent() && DomainDefinition.of(spec).tpmProfile().isPresent();
        return List.of(
                (hasProfile ? QemuSettings.findProgram("", "swtpm") : settings.swtpm()).toString(),
                "socket",
                "--tpm2",
                "--tpmstate",
                "dir=.",
                "--ctrl",
                "type=unixio,path=" + socket);
    }

    /**
     * Creates an empty working directory. A migration target need not call {@link #restoreState}
     * afterward, because the TPM state is part of the migration stream.
     *
     * @param confined whether swtpm runs in a sandbox, where it needs an access grant for its own
     *     socket
     */
    public void prepare(boolean confined) throws IOException {
        prepare(replica.files(), confined);
    }

    /** Like {@link #prepare(boolean)}, for a guest that is no replica. */
    public static void prepare(ReplicaFiles files, boolean confined) throws IOException {
        Files.deleteIfExists(files.tpmSocket());
        var parentDir = files.tpmDirectory().resolve("..").normalize();
        Directories.delete(parentDir);
        // The working directory is world-writable because swtpm's user ID is not assigned yet. The
        // parent directory keeps other users out.
        Files.createDirectory(parentDir);
        setMode(parentDir, "rwx------");
        Files.createDirectory(files.tpmDirectory());
        setMode(files.tpmDirectory(), "rwxrwxrwx");
        var grants = files.accessGrants(Role.TPM);
        grants.reset(confined);
        grants.set("own", List.of(AccessGrant.socket(files.tpmSocket())));
    }

    /** Restores the state that {@link TpmSaver} saved, before the VM boots. */
    public void restoreState() throws IOException {
        writeState(replica.files(), readSavedState());
    }

    public static void writeState(ReplicaFiles files, Optional<byte[]> state) throws IOException {
        if (state.isPresent()) {
            setMode(Files.write(files.tpmStateFile(), state.get()), "rw-r--r--");
        }
    }

    private Optional<byte[]> readSavedState() {
        var spec = replica.spec();
        var disk = spec.disks().get(spec.tpmDiskIndex().orElseThrow());
        var file = new DiskFiles(settings).file(spec.name(), disk, replica.replicaId().epoch());
        try (var in = Files.newInputStream(file)) {
            return TpmSlots.load(in.readNBytes(2 * TpmSlots.SLOT_BYTES));
        } catch (IOException e) {
            // Do not fall back to an empty TPM. BitLocker would be unable to unlock the guest's
            // disk, and saving the empty TPM would overwrite any recoverable state.
            throw new HypervisorException(
                    "Cannot read the TPM state in %s: %s. Restore the VM from a backup. To start with an empty TPM instead, run: truncate -s 0 %1$s"
                            .formatted(file, e.getMessage()),
                    true);
        }
    }

    private static void setMode(Path path, String mode) throws IOException {
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
    }
}
