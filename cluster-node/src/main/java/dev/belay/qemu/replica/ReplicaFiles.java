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
    private static final int MAX_SOCKET_PATH_BYTES = 107;

    /** The programs of a replica, each under a leash of its own. */
    public enum Role {
        QEMU("qemu"),
        STORAGE("disks"),
        TPM("tpm");

        private final String baseName;

        Role(String baseName) {
            this.baseName = baseName;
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
    public static List<ReplicaFiles> listAll(Path runDir) {
        var replicas = new ArrayList<ReplicaFiles>();
        for (var vmDir : subdirectories(root(runDir), "[a-z][a-z0-9-]{0,39}")) {
            replicas.addAll(listForVm(runDir, new VmName(vmDir.getFileName().toString())));
        }
        return replicas;
    }

    /** All epochs of one VM. */
    public static List<ReplicaFiles> listForVm(Path runDir, VmName vm) {
        return subdirectories(root(runDir).resolve(vm.value()), "e\\d{1,18}").stream()
                .map(dir -> dir.getFileName().toString())
                .map(name -> of(runDir, vm, new Epoch(Long.parseLong(name.substring(1)))))
                .toList();
    }

    /** What somebody else put there is nobody's replica. */
    private static List<Path> subdirectories(Path dir, String nameRegex) {
        if (!Files.isDirectory(dir)) {
            return List.of();
        }
        try (var files = Files.list(dir)) {
            return files.filter(file -> file.getFileName().toString().matches(nameRegex))
                    .filter(Files::isDirectory)
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot list " + dir, e);
        }
    }

    public boolean socketPathsFit() {
        return watchdogSocket(Role.STORAGE).toString().getBytes(StandardCharsets.UTF_8).length
                <= MAX_SOCKET_PATH_BYTES;
    }

    public Path manifest() {
        return dir.resolve("manifest.json");
    }

    /** What it is to its pair; absent while it is alone. */
    public Path pairState() {
        return dir.resolve("pair.json");
    }

    /** This empty file is there once the replica has missed its partner of that epoch. */
    public Path peerLostMarker(Epoch peer) {
        return dir.resolve("missed-" + peer);
    }

    /**
     * One of the two inner sockets over which a primary's output passes a network card's filters.
     */
    public Path filterSocket(String name) {
        return dir.resolve(name);
    }

    /** What a copy of a disk holds, for whoever will fill it. */
    public Path checksums(int diskIndex) {
        return dir.resolve("sums" + diskIndex);
    }

    /** Exists if a verification found that this peer's disks differ from the primary's. */
    public Path differencesMarker(Epoch peer) {
        return dir.resolve("differs." + peer);
    }

    /** How often a primary has flushed the disks of this peer. */
    public Path flushCount(Epoch peer) {
        return dir.resolve("flushes." + peer);
    }

    public Path qmpSocket(Role role) {
        return (role == Role.QEMU ? qemuSocketDir() : dir).resolve(role.baseName + ".qmp");
    }

    Path libvirtLink() {
        return dir.resolve("libvirt");
    }

    Optional<StartDirectory> startDirectory() {
        return StartDirectory.fromLink(libvirtLink());
    }

    /** libvirt's QEMU must not reach the manifest or a watchdog. */
    private Path qemuSocketDir() {
        return startDirectory().map(StartDirectory::path).orElse(dir);
    }

    /** This empty file exists while a secondary does not flush its overlays. */
    public Path unflushedMarker() {
        return dir.resolve("unflushed");
    }

    public AccessGrants grants(Role role) {
        return new AccessGrants(dir.resolve(role.baseName + ".grants"));
    }

    Path watchdogSocket(Role role) {
        return dir.resolve(role.baseName + ".leash");
    }

    public Path watchdogStatus(Role role) {
        return dir.resolve(role.baseName + ".status");
    }

    /** What the program and its leash print. */
    Path log(Role role) {
        return dir.resolve(role.baseName + ".log");
    }

    /** The guest's serial console. */
    public Path serialLog() {
        return dir.resolve("serial.log");
    }

    /** The socket by which one talks to the guest agent. */
    Path agentSocket() {
        return dir.resolve("agent");
    }

    /** The socket by which one sees the guest's screen, if it has one. */
    Path vncSocket() {
        return dir.resolve("screen");
    }

    /** The socket by which one talks with the guest's serial console. */
    Path consoleSocket() {
        return dir.resolve("console");
    }

    /** The socket on which swtpm waits for QEMU. */
    public Path tpmSocket() {
        return qemuSocketDir().resolve("tpm.sock");
    }

    /** The socket on which QEMU exports the disk for the TPM's state. */
    Path tpmExportSocket() {
        return qemuSocketDir().resolve("tpm.nbd");
    }

    /** The working directory of swtpm. */
    Path tpmDirectory() {
        return dir.resolve("tpm/state");
    }

    Path tpmState() {
        return tpmDirectory().resolve("tpm2-00.permall");
    }

    /** The medium that tells a guest of its first start, if its specification does. */
    public Path cloudInitIso() {
        return dir.resolve("seed.iso");
    }

    /** Where QEMU puts a picture of the guest's screen for a moment. */
    Path screenshot(long number) {
        return dir.resolve("picture" + number + ".png");
    }

    /** The program's last words, for an error message. */
    public String logTail(Role role) {
        try {
            var lines = Files.readAllLines(log(role), StandardCharsets.ISO_8859_1);
            var lastLines = lines.subList(Math.max(0, lines.size() - 3), lines.size());
            return lastLines.isEmpty() ? "no output" : String.join("; ", lastLines);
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
            ConsoleLogs.save(this);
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
        var vmDir = dir.getParent();
        if (vmDir != null && subdirectories(vmDir, ".*").isEmpty()) {
            Files.deleteIfExists(vmDir);
        }
    }
}
