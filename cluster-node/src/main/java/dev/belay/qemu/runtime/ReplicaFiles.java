package dev.belay.qemu.runtime;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.Directories;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.libvirt.StartDirectory;
import dev.belay.qemu.relay.RelayFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The runtime directory of a replica (one VM's processes on this server) and the files in it. The
 * epoch distinguishes successive replicas of the VM. Some files exist only while the replica is
 * paired with a peer on another server.
 */
public record ReplicaFiles(Path dir, VmName vm, Epoch epoch) {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaFiles.class);
    private static final int MAX_SOCKET_PATH_BYTES = 107;

    /**
     * The processes of a replica. Each has its own watchdog process, which can pause or kill it.
     */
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

    /** Lists all replica directories, including those whose manifest was never written. */
    public static List<ReplicaFiles> listAll(Path runDir) {
        var replicas = new ArrayList<ReplicaFiles>();
        for (var vmDir : subdirectories(root(runDir), "[a-z][a-z0-9-]{0,39}")) {
            replicas.addAll(listForVm(runDir, new VmName(vmDir.getFileName().toString())));
        }
        return replicas;
    }

    public static List<ReplicaFiles> listForVm(Path runDir, VmName vm) {
        return subdirectories(root(runDir).resolve(vm.value()), "e\\d{1,18}").stream()
                .map(dir -> dir.getFileName().toString())
                .map(name -> of(runDir, vm, new Epoch(Long.parseLong(name.substring(1)))))
                .toList();
    }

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

    public boolean areSocketPathsShortEnough() {
        return watchdogSocket(Role.STORAGE).toString().getBytes(UTF_8).length
                <= MAX_SOCKET_PATH_BYTES;
    }

    public Path manifest() {
        return dir.resolve("manifest.json");
    }

    /** Returns a file that exists only while the replica is paired. */
    public Path pairStateFile() {
        return dir.resolve("pair.json");
    }

    /** Returns the marker file that exists while the replica may be exempt from the lease. */
    public Path exemptionMarker() {
        return dir.resolve("exempt");
    }

    /** Returns the file with the epoch of the last peer that the replica finished syncing. */
    public Path lastSyncedPeerFile() {
        return dir.resolve("last-synced");
    }

    /** Returns the list of the change maps that were added after the storage daemon's start. */
    public Path addedChangeMaps() {
        return dir.resolve("added-maps");
    }

    /** Returns the file with the result of the latest attempt to add devices. */
    public Path hotplugResult() {
        return dir.resolve("hotplug.json");
    }

    /** Returns the marker of an added disk whose file is new, until the guest has the disk. */
    public Path createdDiskMarker(String disk) {
        return dir.resolve("created-" + disk);
    }

    /**
     * Returns the marker that exists while a sync's guest cannot be writing to its peer yet.
     * Release 0.4.0 writes none, so its absence must be the cautious case.
     */
    public Path copyingMarker() {
        return dir.resolve("copying");
    }

    public Path mirrorFailedMarker(Epoch mirrorEpoch) {
        return dir.resolve("mirror-failed-" + mirrorEpoch);
    }

    public Path peerLostMarker(Epoch peerEpoch) {
        return dir.resolve("missed-" + peerEpoch);
    }

    /**
     * Returns the marker file that exists if QEMU is started with the shared-memory ring's library.
     */
    public Path ringMarker() {
        return dir.resolve("ring");
    }

    /**
     * Returns the marker file that exists while the storage daemon has rings that QEMU has left.
     */
    public Path unusedRingMarker() {
        return dir.resolve("ring-unused");
    }

    public RelayFiles relay() {
        return new RelayFiles(dir);
    }

    /** Returns the marker file that exists if QEMU is started with this repair. */
    public Path repairMarker(LockstepRepair repair) {
        return dir.resolve(repair.baseName());
    }

    /**
     * Returns the checksum file for a disk. The primary uses the checksums to find the blocks that
     * it must copy.
     */
    public Path checksumExchangeFile(int diskIndex) {
        return dir.resolve("sums" + diskIndex);
    }

    /**
     * Returns the marker file that is created when verification finds differences between the
     * primary's and the peer's disks.
     */
    public Path differencesMarker(Epoch peerEpoch) {
        return dir.resolve("differs." + peerEpoch);
    }

    /** Returns the file that exists while the guest is paused for a repair of its disks. */
    public Path repairMarker() {
        return dir.resolve("repairing");
    }

    /** Returns the file that records how many times the primary has flushed the peer's disks. */
    public Path flushCountFile(Epoch peerEpoch) {
        return dir.resolve("flushes." + peerEpoch);
    }

    public Path qmpSocket(Role role) {
        return (role == Role.QEMU ? qemuSocketDir() : dir).resolve(role.baseName + ".qmp");
    }

    /**
     * Returns the link to the {@code StartDirectory}, which holds QEMU's sockets if libvirt
     * launched QEMU.
     */
    public Path libvirtLink() {
        return dir.resolve("libvirt");
    }

    public Optional<StartDirectory> libvirtStartDirectory() {
        return StartDirectory.fromLink(libvirtLink());
    }

    /**
     * A QEMU launched by libvirt gets a separate directory, because it must not access the manifest
     * or the watchdog sockets.
     */
    private Path qemuSocketDir() {
        return libvirtStartDirectory().map(StartDirectory::path).orElse(dir);
    }

    /**
     * Returns the marker file that exists while flushing is disabled for a secondary's overlay
     * files.
     */
    public Path unflushedMarker() {
        return dir.resolve("unflushed");
    }

    public AccessGrants accessGrants(Role role) {
        return new AccessGrants(dir.resolve(role.baseName + ".grants"));
    }

    public Path watchdogSocket(Role role) {
        return dir.resolve(role.baseName + ".leash");
    }

    /** Returns the link through which the watchdogs read the epoch file of a shared disk. */
    public Path epochFileLink() {
        return dir.resolve("epoch");
    }

    /** Returns the marker file that exists once all watchdogs have agreed to pause the replica. */
    public Path pausableMarker() {
        return dir.resolve("pausable");
    }

    public Path watchdogStatus(Role role) {
        return dir.resolve(role.baseName + ".status");
    }

    /** Returns the combined log of the process and its watchdog. */
    public Path logFile(Role role) {
        return dir.resolve(role.baseName + ".log");
    }

    public Path serialLog() {
        return dir.resolve("serial.log");
    }

    public Path agentSocket() {
        return dir.resolve("agent");
    }

    public Path vncSocket() {
        return dir.resolve("screen");
    }

    public Path consoleSocket() {
        return dir.resolve("console");
    }

    /** Returns the socket on which swtpm waits for QEMU. */
    public Path tpmSocket() {
        return qemuSocketDir().resolve("tpm.sock");
    }

    /** Returns the NBD socket through which Belay accesses the disk that stores the TPM state. */
    public Path tpmExportSocket() {
        return qemuSocketDir().resolve("tpm.nbd");
    }

    /** Returns the working directory of swtpm. */
    public Path tpmDirectory() {
        return dir.resolve("tpm/state");
    }

    public Path tpmStateFile() {
        return tpmDirectory().resolve("tpm2-00.permall");
    }

    public Path cloudInitIso() {
        return dir.resolve("seed.iso");
    }

    /** Returns the temporary file to which QEMU writes a screenshot. */
    public Path screenshot(long number) {
        return dir.resolve("picture" + number + ".png");
    }

    /** Returns the last lines of the process's log, for an error message. */
    public String logTail(Role role) {
        try {
            var lines = Files.readAllLines(logFile(role), ISO_8859_1);
            var lastLines = lines.subList(Math.max(0, lines.size() - 3), lines.size());
            return lastLines.isEmpty() ? "no output" : String.join("; ", lastLines);
        } catch (IOException e) {
            return "no log file";
        }
    }

    Path runDir() {
        return dir.resolve("../../..").normalize();
    }

    /**
     * Saves the last serial console output, and then deletes the replica's directory. Also deletes
     * the VM's directory if it is now empty.
     */
    public void delete() throws IOException {
        try {
            ConsoleLogs.save(this);
        } catch (IOException | RuntimeException e) {
            LOG.warn("Could not save the last serial console output of {} {}", vm, epoch, e);
        }
        if (Files.isDirectory(dir)) {
            try (var files = Files.list(dir)) {
                // Delete the manifest last, so that it still describes the remaining files if a
                // crash interrupts the deletion.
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

    /** Exists from the expiry of the watchdog device until the guest reboots. */
    public Path watchdogExpiryMarker() {
        return dir.resolve("health");
    }
}
