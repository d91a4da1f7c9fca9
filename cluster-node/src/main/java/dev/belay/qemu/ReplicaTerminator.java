package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.runtime.Manifest.Phase;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Terminates replicas (VM processes) and removes their files and tap devices. Successive replicas
 * of a VM are numbered by epoch.
 */
final class ReplicaTerminator {
    private static final Logger log = LoggerFactory.getLogger(ReplicaTerminator.class);
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(12);
    private static final Duration TAP_RETENTION = Duration.ofSeconds(10);

    private final HypervisorContext context;
    private final PairRegistry pairs;

    ReplicaTerminator(HypervisorContext context, PairRegistry pairs) {
        this.context = context;
        this.pairs = pairs;
    }

    /**
     * Terminates the VM's replicas up to and including the given epoch. This method blocks, and
     * waits for earlier tasks on the VM's work queue.
     *
     * @return a message if a guest ignored the shutdown request and had to be killed
     */
    Optional<String> stop(VmName vm, Epoch maxEpoch, StopMode mode) throws IOException {
        // Hasten the shutdown before entering the work queue, because earlier work there may be
        // stuck waiting for the replicas' disks.
        replicasUpTo(vm, maxEpoch).forEach(replica -> hastenShutdown(replica, mode));
        var killNotices = new ArrayList<String>();
        if (mode != StopMode.KILL) {
            // The guest shuts down outside the queue, which a switch to one disk copy needs.
            for (var replica :
                    context.workQueue().runExclusively(vm, () -> replicasUpTo(vm, maxEpoch))) {
                shutDownGuest(replica, mode).ifPresent(killNotices::add);
                replica.killMainProcess();
            }
        }
        context.workQueue().runVoidExclusively(vm, () -> terminateUpTo(vm, maxEpoch));
        return killNotices.stream().findFirst();
    }

    private List<Replica> replicasUpTo(VmName vm, Epoch maxEpoch) {
        return context.replicas().all().stream()
                .filter(replica -> replica.replicaId().vm().equals(vm))
                .filter(replica -> !replica.replicaId().epoch().isAfter(maxEpoch))
                .toList();
    }

    /** Kills the replica or shortens a shutdown in progress, depending on the mode. */
    private static void hastenShutdown(Replica replica, StopMode mode) {
        switch (mode) {
            case SHUTDOWN -> {}
            case SERVER_SHUTDOWN ->
                    replica.powerButton().shortenTimeout(StopMode.SERVER_SHUTDOWN_TIMEOUT);
            case KILL -> replica.killMainProcess();
        }
    }

    /** A secondary's guest is only a copy of the primary's, so it gets no shutdown request. */
    private static Optional<String> shutDownGuest(Replica replica, StopMode mode) {
        return replica.isRunning() && !(replica.status().pairRole() instanceof PairRole.Secondary)
                ? replica.powerButton()
                        .pressUntilPoweredOff(
                                mode == StopMode.SERVER_SHUTDOWN
                                        ? StopMode.SERVER_SHUTDOWN_TIMEOUT
                                        : replica.shutdownTimeout())
                : Optional.empty();
    }

    private void terminateUpTo(VmName vm, Epoch maxEpoch) throws IOException {
        for (var files : ReplicaFiles.listForVm(context.settings().runDir(), vm)) {
            if (!files.epoch().isAfter(maxEpoch)) {
                terminate(files, List.of());
            }
        }
    }

    /**
     * Kills one replica, cleans up after it and unregisters it.
     *
     * @param tapsToKeep the tap devices that the VM's next replica will reuse
     */
    void terminate(ReplicaFiles files, List<String> tapsToKeep) throws IOException {
        var replica = context.replicas().find(files).orElse(null);
        if (replica != null) {
            replica.killMainProcess();
            // Wait even if the replica exited by itself, because its cleanup may still be running.
            if (!replica.awaitExit(EXIT_TIMEOUT)) {
                log.warn("{} was killed, but its exit is not confirmed yet", replica.replicaId());
            }
            replica.awaitPairClosed();
        }
        if (replica == null || !replica.isCleanedUp()) {
            context.cleaner()
                    .killAndRemoveExceptTaps(
                            tapsToKeep, files, ReplicaReattacher.readManifest(files));
        } else {
            context.cleaner().removeTapsExcept(tapsToKeep, replica.manifest());
        }
        files.delete();
        if (replica != null) {
            replica.releaseDisks();
            pairs.onReplicaExited(replica.replicaId());
            context.replicas().remove(replica);
        }
    }

    /**
     * Kills the processes of all replicas on this server, and removes the taps, packet filter and
     * stale files.
     */
    void killAllAndCleanUp() throws IOException {
        // Kill outside the work queue first, to unblock any work that is waiting for these
        // processes.
        context.replicas().all().forEach(Replica::killMainProcess);
        terminateAll();
        ReplicaCleaner.killAll(
                ReplicaCleaner.findProcessesUsing(ReplicaFiles.root(context.settings().runDir())));
        Taps.delete(Taps.devicesWithPrefix(context.tapNames().prefix()));
        context.packetFilter().destroy();
        removeStaleFiles();
    }

    /** Terminates every replica, continuing past failures and reporting them at the end. */
    private void terminateAll() {
        var failures = new ArrayList<String>();
        for (var files : ReplicaFiles.listAll(context.settings().runDir())) {
            try {
                context.workQueue()
                        .runVoidExclusively(files.vm(), () -> terminate(files, List.of()));
            } catch (IOException | RuntimeException e) {
                failures.add(files.vm() + " " + files.epoch() + ": " + e.getMessage());
            }
        }
        if (!failures.isEmpty()) {
            throw new HypervisorException("Could not stop " + String.join("; ", failures), false);
        }
    }

    /** A failure is only logged, because stale files are harmless. */
    private void removeStaleFiles() {
        try {
            removeEphemeralDiskOverlays();
            context.diskCopies().removeStaleOverlays();
            context.diskCopies().sealChangeMaps();
        } catch (IOException e) {
            log.warn("Could not remove stale VM files from {}", context.settings().disksDir(), e);
        }
    }

    private void removeEphemeralDiskOverlays() throws IOException {
        var directory = DiskFiles.overlayDirectory(context.settings().disksDir());
        if (Files.isDirectory(directory)) {
            try (var overlays = Files.newDirectoryStream(directory, "*-*.e[0-9]*.qcow2")) {
                for (var overlay : overlays) {
                    Files.delete(overlay);
                }
            }
        }
    }

    /**
     * Schedules the removal of the VM's tap devices and returns immediately. The devices are kept
     * if the VM restarts on this server in the meantime.
     */
    void removeTapsLater(VmName vm) {
        Thread.ofVirtual()
                .name("taps-" + vm)
                .start(() -> {
                    if (Await.sleepMillis(TAP_RETENTION.toMillis())) {
                        removeTaps(vm);
                    }
                });
    }

    private void removeTaps(VmName vm) {
        try {
            context.workQueue()
                    .runVoidExclusively(
                            vm,
                            () -> {
                                var manifests =
                                        ReplicaFiles.listForVm(context.settings().runDir(), vm)
                                                .stream()
                                                .flatMap(files ->
                                                        ReplicaReattacher.readManifest(files)
                                                                .stream())
                                                .toList();
                                if (manifests.stream()
                                        .allMatch(manifest -> manifest.phase() == Phase.ENDED)) {
                                    manifests.forEach(context.cleaner()::removeExistingTaps);
                                }
                            });
        } catch (IOException | RuntimeException e) {
            log.warn("Could not remove the tap devices of {}", vm, e);
        }
    }
}
