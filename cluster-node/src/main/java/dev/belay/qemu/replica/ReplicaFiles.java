package dev.belay.qemu.replica;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.Directories;
import dev.belay.qemu.libvirt.StartDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The run folder of one replica and what lies in it. */
public record ReplicaFiles(Path dir, VmName vm, Epoch epoch) {
    private static final Logger log = LoggerFactory.getLogger(ReplicaFiles.class);
    private static final int LONGEST_SOCKET_PATH = 107;

    /** The programs of a replica, each under a leash of its own. */
    public enum Role {
        QEMU("qemu"),
        STORAGE("disks"),
        TPM("tpm");

        private final String stem;

        Role(String stem) {
            this.stem = stem;
        }
    }

    public static Path root(Path runDir) {
        return runDir.resolve("vm");
    }

    public static ReplicaFiles of(Path runDir, VmName vm, Epoch epoch) {
        return new ReplicaFiles(
                root(runDir).resolve(vm.value()).resolve(epoch.toString()), vm, epoch);
    }

    /** Every replica's folder, also those whose manifest never came to be. */
    public static List<ReplicaFiles> all(Path runDir) {
        var found = new ArrayList<ReplicaFiles>();
        for (var vm : children(root(runDir), "[a-z][a-z0-9-]{0,39}")) {
            found.addAll(of(runDir, new VmName(vm.getFileName().toString())));
        }
        return found;
    }

    /** All epochs of one VM. */
    public static List<ReplicaFiles> of(Path runDir, VmName vm) {
        return children(root(runDir).resolve(vm.value()), "e\\d{1,18}").stream()
                .map(dir -> dir.getFileName().toString())
                .map(name -> of(runDir, vm, new Epoch(Long.parseLong(name.substring(1)))))
                .toList();
    }

    /** What somebody else put there is nobody's replica. */
    private static List<Path> children(Path dir, String named) {
        if (!Files.isDirectory(dir)) {
            return List.of();
        }
        try (var files = Files.list(dir)) {
            return files.filter(file -> file.getFileName().toString().matches(named))
                    .filter(Files::isDirectory)
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot list " + dir, e);
        }
    }

    public boolean socketPathsFit() {
        return leashSocket(Role.STORAGE).toString().getBytes(StandardCharsets.UTF_8).length
                <= LONGEST_SOCKET_PATH;
    }

    public Path manifest() {
        return dir.resolve("manifest.json");
    }

    /** What it is to its pair; absent while it is alone. */
    public Path pair() {
        return dir.resolve("pair.json");
    }

    /** This empty file is there once the replica has missed its partner of that epoch. */
    public Path missed(Epoch partner) {
        return dir.resolve("missed-" + partner);
    }

    /**
     * One of the two inner sockets over which a primary's output passes a network card's filters.
     */
    public Path filter(String name) {
        return dir.resolve(name);
    }

    /** What a copy of a disk holds, for whoever will fill it. */
    public Path sums(int k) {
        return dir.resolve("sums" + k);
    }

    /** Exists if a verification found that this peer's disks differ from the primary's. */
    public Path differences(Epoch peer) {
        return dir.resolve("differs." + peer);
    }

    /** How often a primary has flushed the disks of this peer. */
    public Path flushCount(Epoch peer) {
        return dir.resolve("flushes." + peer);
    }

    public Path qmp(Role role) {
        return (role == Role.QEMU ? qemuSockets() : dir).resolve(role.stem + ".qmp");
    }

    Path libvirtLink() {
        return dir.resolve("libvirt");
    }

    Optional<StartDirectory> libvirt() {
        return StartDirectory.linkedBy(libvirtLink());
    }

    /** libvirt's QEMU must not reach the manifest or a watchdog. */
    private Path qemuSockets() {
        return libvirt().map(StartDirectory::path).orElse(dir);
    }

    /** This empty file exists while a secondary does not flush its overlays. */
    public Path unflushed() {
        return dir.resolve("unflushed");
    }

    public Grants grants(Role role) {
        return new Grants(dir.resolve(role.stem + ".grants"));
    }

    Path leashSocket(Role role) {
        return dir.resolve(role.stem + ".leash");
    }

    public Path leashStatus(Role role) {
        return dir.resolve(role.stem + ".status");
    }

    /** What the program and its leash print. */
    Path log(Role role) {
        return dir.resolve(role.stem + ".log");
    }

    /** The guest's serial console. */
    public Path serial() {
        return dir.resolve("serial.log");
    }

    /** The socket by which one talks to the guest agent. */
    Path agent() {
        return dir.resolve("agent");
    }

    /** The socket by which one sees the guest's screen, if it has one. */
    Path screen() {
        return dir.resolve("screen");
    }

    /** The socket by which one talks with the guest's serial console. */
    Path console() {
        return dir.resolve("console");
    }

    /** The socket on which swtpm waits for QEMU. */
    public Path tpmSocket() {
        return qemuSockets().resolve("tpm.sock");
    }

    /** The socket on which QEMU exports the disk for the TPM's state. */
    Path tpmExport() {
        return qemuSockets().resolve("tpm.nbd");
    }

    /** The working directory of swtpm. */
    Path tpmDirectory() {
        return dir.resolve("tpm/state");
    }

    Path tpmState() {
        return tpmDirectory().resolve("tpm2-00.permall");
    }

    /** The medium that tells a guest of its first start, if its specification does. */
    public Path seed() {
        return dir.resolve("seed.iso");
    }

    /** Where QEMU puts a picture of the guest's screen for a moment. */
    Path picture(long number) {
        return dir.resolve("picture" + number + ".png");
    }

    /** The program's last words, for an error message. */
    public String lastWords(Role role) {
        try {
            var lines = Files.readAllLines(log(role), StandardCharsets.ISO_8859_1);
            var told = lines.subList(Math.max(0, lines.size() - 3), lines.size());
            return told.isEmpty() ? "no output" : String.join("; ", told);
        } catch (IOException e) {
            return "no log file";
        }
    }

    Path runDir() {
        return dir.resolve("../../..").normalize();
    }

    /** Deletes the VM's folder, too, when that is then empty. What its guest said last is kept. */
    public void delete() throws IOException {
        try {
            ConsoleLogs.keep(this);
        } catch (IOException | RuntimeException e) {
            log.warn("Could not save the last serial console output of {} {}", vm, epoch, e);
        }
        if (Files.isDirectory(dir)) {
            try (var files = Files.list(dir)) {
                // The manifest last: as long as anything is left, so is the word of what it was.
                for (var file : files.filter(f -> !f.equals(manifest())).toList()) {
                    Directories.delete(file);
                }
            }
            Files.deleteIfExists(manifest());
            Files.deleteIfExists(dir);
        }
        var vm = dir.getParent();
        if (vm != null && children(vm, ".*").isEmpty()) {
            Files.deleteIfExists(vm);
        }
    }
}
