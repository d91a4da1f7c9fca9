package dev.belay.qemu.runtime;

import dev.belay.input.CheckedJson;
import dev.belay.model.ReplicaId;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.ProcessId;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;

/**
 * Lists the processes and resources of a replica, which is one VM's instance on this server. A
 * replica either runs the guest or is a mirror, which only stores copies of the disks.
 *
 * <p>The manifest lets Belay find every resource after a crash. It is written before the first
 * resource is created, and deleted after the last is released.
 *
 * @param bootId the kernel's boot ID when the processes were started
 * @param qemu empty if QEMU has not started yet or the replica is a mirror
 * @param storage the storage daemon; empty until it has started, or if there are no disks
 * @param nbdPort the storage daemon's port, or 0 until it listens
 * @param overlays files to delete when the replica has terminated
 * @param exitReason how the replica terminated; empty until its exit has been detected
 * @param tpm the TPM emulator; empty until it has started, or if there is no TPM
 */
@RecordBuilder
public record Manifest(
        @WireName("right") ReplicaId replicaId,
        VmSpec spec,
        @WireName("boot") String bootId,
        Phase phase,
        Optional<WatchedProcess> qemu,
        Optional<WatchedProcess> storage,
        int nbdPort,
        List<String> taps,
        List<Path> overlays,
        @WireName("ended") Optional<String> exitReason,
        Optional<WatchedProcess> tpm) {

    public enum Phase {
        /**
         * The start is incomplete. A QEMU guest has never run, but a Xen guest may just have been
         * resumed. If Belay crashes in this phase, the replica is discarded.
         */
        STARTING,
        /**
         * The replica is set up. This phase is stored just before QEMU receives {@code cont}, or
         * just after a Xen guest is resumed. A secondary or mirror enters it when it is ready for
         * its primary.
         */
        RUNNING,
        /** All processes have exited. */
        ENDED
    }

    /**
     * A process and its watchdog. The watchdog pauses or kills the process when the server's lease
     * expires.
     */
    public record WatchedProcess(ProcessId program, @WireName("leash") ProcessId watchdog) {}

    public Manifest {
        taps = List.copyOf(taps);
        overlays = List.copyOf(overlays);
    }

    public static Manifest starting(
            ReplicaId replicaId, VmSpec spec, List<String> taps, List<Path> overlays)
            throws IOException {
        return new Manifest(
                replicaId,
                spec,
                HostBoot.currentId(),
                Phase.STARTING,
                Optional.empty(),
                Optional.empty(),
                0,
                taps,
                overlays,
                Optional.empty(),
                Optional.empty());
    }

    /**
     * Returns the process whose exit terminates the replica: QEMU, or the storage daemon of a
     * mirror or Xen guest.
     */
    public Optional<WatchedProcess> mainProcess() {
        return qemu.or(() -> storage);
    }

    /** Returns true for a mirror or a Xen guest. Valid only for a running replica. */
    public boolean isMirror() {
        return qemu.isEmpty();
    }

    public Role mainRole() {
        return isMirror() ? Role.STORAGE : Role.QEMU;
    }

    public String mainProcessName() {
        if (spec.runsOnXen()) {
            return "the Xen guest";
        }
        return isMirror() ? "the storage daemon" : "QEMU";
    }

    public Manifest withQemu(WatchedProcess process) {
        return ManifestBuilder.builder(this).qemu(Optional.of(process)).build();
    }

    public Manifest withTpm(WatchedProcess process) {
        return ManifestBuilder.builder(this).tpm(Optional.of(process)).build();
    }

    public Manifest withStorage(WatchedProcess process) {
        return ManifestBuilder.builder(this).storage(Optional.of(process)).build();
    }

    /** Removes the storage daemon, after the guest has switched to another server's disks. */
    public Manifest withoutStorage() {
        return ManifestBuilder.builder(this).storage(Optional.empty()).build();
    }

    /**
     * Returns true if the guest has switched away from the local disks. Any access to those disks
     * may then block forever.
     */
    public boolean hasAbandonedLocalDisks() {
        return storage.isEmpty() && nbdPort != 0;
    }

    public Manifest withTaps(List<String> newTaps) {
        return ManifestBuilder.builder(this).taps(newTaps).build();
    }

    /**
     * Replaces the spec. A mirror's spec must be updated before the guest migrates to the mirror's
     * server, because the VM's ISOs may have changed since the mirror started.
     */
    public Manifest withSpec(VmSpec newSpec) {
        return ManifestBuilder.builder(this).spec(newSpec).build();
    }

    public Manifest withoutQemu() {
        return ManifestBuilder.builder(this).qemu(Optional.empty()).tpm(Optional.empty()).build();
    }

    public Manifest withNbdPort(int port) {
        return ManifestBuilder.builder(this).nbdPort(port).build();
    }

    public Manifest toRunning() {
        return ManifestBuilder.builder(this).phase(Phase.RUNNING).build();
    }

    public Manifest toEnded(String reason) {
        return ManifestBuilder.builder(this)
                .phase(Phase.ENDED)
                .exitReason(Optional.of(reason))
                .build();
    }

    public static Optional<Manifest> read(Path file) throws IOException {
        return Files.exists(file)
                ? Optional.of(
                        CheckedJson.read(() ->
                                        StoredJson.MAPPER.readValue(file.toFile(), Manifest.class))
                                .withoutStaleProcesses())
                : Optional.empty();
    }

    /** Drops the processes if the server has rebooted, because their PIDs are then meaningless. */
    private Manifest withoutStaleProcesses() throws IOException {
        return bootId.equals(HostBoot.currentId())
                ? this
                : ManifestBuilder.builder(this)
                        .qemu(Optional.empty())
                        .storage(Optional.empty())
                        .tpm(Optional.empty())
                        .nbdPort(0)
                        .build();
    }

    /**
     * Writes the file atomically, so that it survives a JVM crash. There is no fsync, because the
     * manifest need not survive a reboot.
     */
    public void write(Path file) throws IOException {
        var tempFile = file.resolveSibling(file.getFileName() + ".tmp");
        // Restrict the permissions, because the specification may contain passwords.
        if (Files.notExists(tempFile)) {
            Files.createFile(
                    tempFile,
                    PosixFilePermissions.asFileAttribute(
                            PosixFilePermissions.fromString("rw-------")));
        }
        Files.write(tempFile, StoredJson.MAPPER.writeValueAsBytes(this));
        Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
