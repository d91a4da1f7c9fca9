package dev.belay.qemu.replica;

import dev.belay.model.WireName;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;

/**
 * What a replica consists of. It is on disk before anything of the replica exists, and goes last,
 * so that a later process of the node finds all that an earlier one made.
 *
 * @param bootId the kernel's id of the boot in which the processes were started
 * @param qemu absent until it was started, and of a mirror
 * @param storage the storage daemon; absent without disks or until it was started
 * @param nbdPort where the storage daemon listens; 0: not yet
 * @param overlays files to delete when the replica has ended
 * @param exitReason how it ended, in words; absent while it runs or nobody has looked
 * @param tpm the TPM emulator; absent without a TPM or until it was started
 */
@RecordBuilder
public record Manifest(
        @WireName("right") RunRight runRight,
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
        /** Its guest has never run; of no use to anybody when the node finds it after a crash. */
        STARTING,
        /** {@code cont} was sent. */
        RUNNING,
        /** Its processes are gone. */
        ENDED
    }

    /** A program and the leash that is its parent. */
    public record WatchedProcess(ProcessId program, @WireName("leash") ProcessId watchdog) {}

    public Manifest {
        taps = List.copyOf(taps);
        overlays = List.copyOf(overlays);
    }

    public static Manifest starting(
            RunRight runRight, VmSpec spec, List<String> taps, List<Path> overlays)
            throws IOException {
        return new Manifest(
                runRight,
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

    /** What it lives by: QEMU, or where a copy of disks is all there is, the storage daemon. */
    public Optional<WatchedProcess> mainProcess() {
        return qemu.or(() -> storage);
    }

    /** Of one that runs: no guest, only a copy of its disks. */
    boolean isMirror() {
        return qemu.isEmpty();
    }

    public Role mainRole() {
        return isMirror() ? Role.STORAGE : Role.QEMU;
    }

    /** What {@link #mainProcess} is, for people. */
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

    /** Its guest uses another server's disks: what serves its own is no part of it any more. */
    Manifest withoutStorage() {
        return ManifestBuilder.builder(this).storage(Optional.empty()).build();
    }

    /** They may not answer, ever. */
    boolean hasAbandonedLocalDisks() {
        return storage.isEmpty() && nbdPort != 0;
    }

    public Manifest withTaps(List<String> newTaps) {
        return ManifestBuilder.builder(this).taps(newTaps).build();
    }

    /** Of a copy of disks alone, before it gets its guest: that has other media by now. */
    public Manifest withSpec(VmSpec newSpec) {
        return ManifestBuilder.builder(this).spec(newSpec).build();
    }

    Manifest withoutQemu() {
        return ManifestBuilder.builder(this).qemu(Optional.empty()).tpm(Optional.empty()).build();
    }

    public Manifest withNbdPort(int port) {
        return ManifestBuilder.builder(this).nbdPort(port).build();
    }

    public Manifest toRunning() {
        return ManifestBuilder.builder(this).phase(Phase.RUNNING).build();
    }

    public Manifest toEnded(String reason) {
        return ManifestBuilder.builder(this).phase(Phase.ENDED).exitReason(Optional.of(reason)).build();
    }

    public static Optional<Manifest> read(Path file) throws IOException {
        return Files.exists(file)
                ? Optional.of(
                        StoredJson.MAPPER.readValue(file.toFile(), Manifest.class).withoutStaleProcesses())
                : Optional.empty();
    }

    /** After a reboot the process numbers mean others, or nobody. */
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
     * Whole or not at all. Not forced to disk: it has to outlast this process, and nothing that it
     * tells of outlasts the server's boot.
     */
    public void write(Path file) throws IOException {
        var tempFile = file.resolveSibling(file.getFileName() + ".tmp");
        // The specification may contain passwords.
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
