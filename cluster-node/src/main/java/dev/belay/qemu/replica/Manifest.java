package dev.belay.qemu.replica;

import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.qemu.host.Boot;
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
 * @param boot the kernel's id of the boot in which the processes were started
 * @param qemu absent until it was started, and of a mirror
 * @param storage the storage daemon; absent without disks or until it was started
 * @param nbdPort where the storage daemon listens; 0: not yet
 * @param overlays files to delete when the replica has ended
 * @param ended how it ended, in words; absent while it runs or nobody has looked
 * @param tpm the TPM emulator; absent without a TPM or until it was started
 */
@RecordBuilder
public record Manifest(
        RunRight right,
        VmSpec spec,
        String boot,
        Phase phase,
        Optional<Leashed> qemu,
        Optional<Leashed> storage,
        int nbdPort,
        List<String> taps,
        List<Path> overlays,
        Optional<String> ended,
        Optional<Leashed> tpm) {

    public enum Phase {
        /** Its guest has never run; of no use to anybody when the node finds it after a crash. */
        STARTING,
        /** {@code cont} was sent. */
        RUNNING,
        /** Its processes are gone. */
        ENDED
    }

    /** A program and the leash that is its parent. */
    public record Leashed(ProcessId program, ProcessId leash) {}

    public Manifest {
        taps = List.copyOf(taps);
        overlays = List.copyOf(overlays);
    }

    public static Manifest starting(
            RunRight right, VmSpec spec, List<String> taps, List<Path> overlays)
            throws IOException {
        return new Manifest(
                right,
                spec,
                Boot.current(),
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
    public Optional<Leashed> main() {
        return qemu.or(() -> storage);
    }

    /** Of one that runs: no guest, only a copy of its disks. */
    boolean isHolder() {
        return qemu.isEmpty();
    }

    public Role mainRole() {
        return isHolder() ? Role.STORAGE : Role.QEMU;
    }

    /** What {@link #main} is, for people. */
    public String program() {
        if (spec.runsOnXen()) {
            return "the Xen guest";
        }
        return isHolder() ? "the storage daemon" : "QEMU";
    }

    public Manifest withQemu(Leashed started) {
        return ManifestBuilder.builder(this).qemu(Optional.of(started)).build();
    }

    public Manifest withTpm(Leashed started) {
        return ManifestBuilder.builder(this).tpm(Optional.of(started)).build();
    }

    public Manifest withStorage(Leashed started) {
        return ManifestBuilder.builder(this).storage(Optional.of(started)).build();
    }

    /** Its guest uses another server's disks: what serves its own is no part of it any more. */
    Manifest withoutStorage() {
        return ManifestBuilder.builder(this).storage(Optional.empty()).build();
    }

    /** They may not answer, ever. */
    boolean hasLeftDisks() {
        return storage.isEmpty() && nbdPort != 0;
    }

    public Manifest withTaps(List<String> made) {
        return ManifestBuilder.builder(this).taps(made).build();
    }

    /** Of a copy of disks alone, before it gets its guest: that has other media by now. */
    public Manifest withSpec(VmSpec changed) {
        return ManifestBuilder.builder(this).spec(changed).build();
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

    public Manifest toEnded(String how) {
        return ManifestBuilder.builder(this).phase(Phase.ENDED).ended(Optional.of(how)).build();
    }

    public static Optional<Manifest> read(Path file) throws IOException {
        return Files.exists(file)
                ? Optional.of(
                        StoredJson.MAPPER.readValue(file.toFile(), Manifest.class).ofThisBoot())
                : Optional.empty();
    }

    /** After a reboot the process numbers mean others, or nobody. */
    private Manifest ofThisBoot() throws IOException {
        return boot.equals(Boot.current())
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
        var fresh = file.resolveSibling(file.getFileName() + ".tmp");
        // The specification may contain passwords.
        if (Files.notExists(fresh)) {
            Files.createFile(
                    fresh,
                    PosixFilePermissions.asFileAttribute(
                            PosixFilePermissions.fromString("rw-------")));
        }
        Files.write(fresh, StoredJson.MAPPER.writeValueAsBytes(this));
        Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
