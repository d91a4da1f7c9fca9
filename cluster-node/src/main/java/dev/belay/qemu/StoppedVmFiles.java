package dev.belay.qemu;

import dev.belay.decision.Replication;
import dev.belay.decision.backup.BackupJob;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.stream.Collectors;

/** Finds the files of a stopped VM's mirrored disks, while no start of it can begin here. */
record StoppedVmFiles(
        VmWorkQueue workQueue,
        ReplicaRegistry replicas,
        DiskCopyFiles diskCopies,
        ImportedDisks imports) {
    /** Slightly shorter than the timeout of the node that requests a backup. */
    private static final Duration WORK_QUEUE_TIMEOUT = Duration.ofSeconds(3);

    interface Use<T> {
        T apply(Map<DiskSpec, Path> files) throws IOException;
    }

    /** Blocks, and throws if a process of the VM runs here. */
    <T> T use(BackupJob.OfflineDisks disks, Use<T> use) throws IOException {
        var result = new ArrayList<T>();
        var _ =
                workQueue.tryRunExclusively(
                        WORK_QUEUE_TIMEOUT,
                        disks.vm(),
                        () -> {
                            if (replicas.all().stream()
                                    .noneMatch(replica ->
                                            replica.replicaId().vm().equals(disks.vm())
                                                    && replica.isConsideredRunning())) {
                                result.add(use.apply(filesOf(disks)));
                            }
                        });
        return result.stream().findFirst().orElseThrow(() -> startingOrStoppingError(disks.vm()));
    }

    /** A VM that has not run since its takeover has only the standby's files. */
    private Map<DiskSpec, Path> filesOf(BackupJob.OfflineDisks disks) throws IOException {
        var spec = disks.spec();
        var mirrored = spec.mirroredDiskIndexes().stream().map(spec.disks()::get).toList();
        return !disks.diskHistory().hasVmRun()
                        && mirrored.stream()
                                .allMatch(disk ->
                                        Replication.isTakenOverDisk(disk)
                                                && imports.contains(disks.vm(), disk))
                ? mirrored.stream()
                        .collect(
                                Collectors.toMap(
                                        disk -> disk, disk -> Path.of(disk.path().orElseThrow())))
                : diskCopies.prepareOfflineFiles(spec, disks.diskHistory());
    }

    static HypervisorException startingOrStoppingError(VmName vm) {
        return new HypervisorException(
                "'%s' is starting or stopping; try again in a moment".formatted(vm), true);
    }
}
