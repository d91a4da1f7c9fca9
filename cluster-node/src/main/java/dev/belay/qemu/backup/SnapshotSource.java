package dev.belay.qemu.backup;

import dev.belay.decision.backup.BackupParameters;
import dev.belay.model.spec.DiskKind;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Reads the disks of a running VM, or of its mirror, through a snapshot in the QEMU storage daemon.
 */
public final class SnapshotSource implements BackupSource {
    /** Runs an action while all other operations on the VM's disks are locked out. */
    public interface ExclusiveExecutor {
        void run(Runnable action) throws IOException;
    }

    private final QemuSettings settings;
    private final Replica replica;
    private final ExclusiveExecutor executor;
    private final DiskSnapshot snapshot;
    private final SnapshotHandle handle;
    private final CompletableFuture<String> abortReason = new CompletableFuture<>();
    private int maxStallSeconds = DiskSnapshot.COPY_BEFORE_WRITE_TIMEOUT_SECONDS;

    /**
     * Creates a source whose snapshot is taken by {@link #open}.
     *
     * @param onRelease runs once, after the snapshot has been removed
     */
    public SnapshotSource(
            QemuSettings settings,
            Replica replica,
            ExclusiveExecutor executor,
            Runnable onRelease) {
        this.settings = settings;
        this.replica = replica;
        this.executor = executor;
        snapshot = new DiskSnapshot(replica::storageQmp, replica.spec());
        handle = new SnapshotHandle(settings, replica, snapshot, abortReason::complete, onRelease);
    }

    /** Gives the snapshot up once it has delayed a write of the guest for this long. */
    public void limitStalls(int seconds) {
        maxStallSeconds = seconds;
    }

    @Override
    public List<SourceDisk> open(Consumer<String> onUnavailable) throws IOException {
        var _ = abortReason.thenAccept(onUnavailable);
        requireUnchanged();
        SnapshotHandle.requireFreeSpace(settings);
        var scratchFile =
                settings.disksDir()
                        .resolve(
                                "%s.%s.old"
                                        .formatted(
                                                replica.replicaId().vm(),
                                                replica.replicaId().epoch()));
        replica.files()
                .accessGrants(ReplicaFiles.Role.STORAGE)
                .set("backup", List.of(AccessGrant.write(scratchFile)));
        snapshot.prepare(scratchFile, maxStallSeconds);
        var disks = replica.spec().backedUpDiskIndexes().stream().map(this::beginDisk).toList();
        executor.run(snapshot::take);
        snapshot.addNbdExports();
        return disks;
    }

    private SourceDisk beginDisk(int index) {
        int port = replica.manifest().nbdPort();
        var export = DiskSnapshot.exportName(index);
        return new SourceDisk(
                replica.spec().disks().get(index),
                RawDisk.ofNbdExport(settings.nbdAddress(), port, export),
                Optional.ofNullable(ChangeTracker.mapsOf(settings, replica.spec()).get(index))
                        .flatMap(DiskChanges::begin),
                Optional.of(() -> NbdClient.open(settings.nbdAddress(), port, export)));
    }

    @Override
    public void requireUnchanged() {
        if (!replica.isRunning()) {
            throw new HypervisorException(interruptedMessage(), false);
        }
        // QEMU's writes to a fastPath disk bypass the storage daemon and would silently corrupt the
        // snapshot. A mirror is safe, because it runs no QEMU unless the guest migrates to it.
        var manifest = replica.manifest();
        BackupParameters.reasonToStopFirst(manifest.spec())
                .ifPresent(reason -> {
                    throw new HypervisorException(reason, false);
                });
        if (manifest.qemu().isPresent()
                && manifest.spec().disks().stream()
                        .anyMatch(disk -> disk.fastPath() && disk.kind() == DiskKind.MIRRORED)) {
            throw new HypervisorException(
                    "A running VM with fastPath can be backed up only from its mirror. Wait until it has one, or stop it.",
                    true);
        }
    }

    @Override
    public Optional<String> diagnoseCopyFailure() {
        var manifest = replica.manifest();
        for (int index : manifest.spec().backedUpDiskIndexes()) {
            try (var disk =
                    NbdClient.open(
                            settings.nbdAddress(),
                            manifest.nbdPort(),
                            DiskSnapshot.exportName(index))) {
                disk.read(0, 512);
            } catch (NbdClient.DiskErrorException _) {
                return Optional.of(
                        "The temporary disk snapshot was lost, because %s on %s could not buffer the blocks that the guest overwrote. Check that storage for errors, free space and overload, and try again."
                                .formatted(settings.disksDir(), replica.replicaId().server()));
            } catch (IOException _) {
                return Optional.of(interruptedMessage());
            }
        }
        return Optional.empty();
    }

    private String interruptedMessage() {
        return "It was interrupted, because VM '%1$s' was powered off, restored, failed over or lost its disk copy on %2$s. Try again. For the cause: belay events %1$s"
                .formatted(replica.replicaId().vm(), replica.replicaId().server());
    }

    @Override
    public int vmPriority() {
        return replica.spec().priority();
    }

    @Override
    public void release() {
        handle.release();
    }
}
