package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Manifest.Phase;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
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

/** Ends replicas and clears away what is left of them. */
final class ReplicaEnds {
    private static final Logger log = LoggerFactory.getLogger(ReplicaEnds.class);
    private static final Duration END_LIMIT = Duration.ofSeconds(12);
    private static final Duration TAPS_KEPT = Duration.ofSeconds(10);

    private final SharedParts shared;
    private final Pairs pairs;

    ReplicaEnds(SharedParts shared, Pairs pairs) {
        this.shared = shared;
        this.pairs = pairs;
    }

    /**
     * Ends the VM's replicas up to this epoch, after whatever is being done with them.
     *
     * @return that a guest was asked, and had to be killed
     */
    Optional<String> stop(VmName vm, Epoch upTo, StopMode mode) throws IOException {
        // What is being done with them may wait for their disks, and we for it.
        shared.replicas().all().stream()
                .filter(r -> r.right().vm().equals(vm))
                .filter(r -> !r.right().epoch().isAfter(upTo))
                .forEach(r -> shortenShutdown(r, mode));
        return shared.work().alone(vm, () -> endAll(vm, upTo, mode));
    }

    /** Shortens a shutdown that already waits for this guest. */
    private static void shortenShutdown(Replica replica, StopMode mode) {
        switch (mode) {
            case SHUTDOWN -> {}
            case LEAVE -> replica.button().within(StopMode.LEAVING);
            case KILL -> replica.killMain();
        }
    }

    private Optional<String> endAll(VmName vm, Epoch upTo, StopMode mode) throws IOException {
        var killed = new ArrayList<String>();
        for (var files : ReplicaFiles.of(shared.settings().runDir(), vm)) {
            if (!files.epoch().isAfter(upTo)) {
                end(files, mode, List.of()).ifPresent(killed::add);
            }
        }
        return killed.stream().findFirst();
    }

    /**
     * Ends one replica, whatever is left of it, and forgets it.
     *
     * @param successor taps that the next epoch takes over
     * @return that its guest was asked, and had to be killed
     */
    Optional<String> end(ReplicaFiles files, StopMode mode, List<String> successor)
            throws IOException {
        var replica = shared.replicas().find(files).orElse(null);
        var killed = Optional.<String>empty();
        if (replica != null) {
            // A secondary's guest only follows; nobody asks it anything.
            if (mode != StopMode.KILL
                    && replica.isRunning()
                    && !(replica.status().pairRole() instanceof PairRole.Secondary)) {
                killed =
                        replica.button()
                                .press(
                                        mode == StopMode.LEAVE
                                                ? StopMode.LEAVING
                                                : replica.shutdownLimit());
            }
            replica.killMain();
            // Also when it ended by itself: its clearing away may still go on.
            if (!replica.awaitEnd(END_LIMIT)) {
                log.warn("{} was killed, but its exit is not confirmed yet", replica.right());
            }
            replica.awaitPairOver();
        }
        if (replica == null || !replica.isCleared()) {
            shared.remains().clearFor(successor, files, FoundReplicas.manifest(files));
        } else {
            shared.remains().clearTapsFor(successor, replica.manifest());
        }
        files.delete();
        if (replica != null) {
            pairs.ended(replica.right());
            shared.replicas().forget(replica);
        }
        return killed;
    }

    /** Kills everything that Belay ever started here, and removes what it needed. */
    void clean() throws IOException {
        // As a stop does: no work under way waits for them any longer.
        shared.replicas().all().forEach(Replica::killMain);
        endAll();
        Remains.killAll(Remains.under(ReplicaFiles.root(shared.settings().runDir())));
        Taps.delete(Taps.named(shared.names().prefix()));
        shared.gate().destroy();
        sweep();
    }

    /** Ends every replica here. One that cannot be ended keeps none of the others alive. */
    private void endAll() {
        var failures = new ArrayList<String>();
        for (var files : ReplicaFiles.all(shared.settings().runDir())) {
            try {
                shared.work().aloneStep(files.vm(), () -> end(files, StopMode.KILL, List.of()));
            } catch (IOException | RuntimeException e) {
                failures.add(files.vm() + " " + files.epoch() + ": " + e.getMessage());
            }
        }
        if (!failures.isEmpty()) {
            throw new HypervisorException("Could not stop " + String.join("; ", failures), false);
        }
    }

    /** Removes old files of VMs. If a disk refuses that, they stay: they are in nobody's way. */
    private void sweep() {
        try {
            removeOverlays();
            shared.legs().sweep();
        } catch (IOException e) {
            log.warn("Could not remove stale VM files from {}", shared.settings().disksDir(), e);
        }
    }

    private void removeOverlays() throws IOException {
        var folder = DiskFiles.overlays(shared.settings().disksDir());
        if (Files.isDirectory(folder)) {
            try (var overlays = Files.newDirectoryStream(folder, "*-*.e[0-9]*.qcow2")) {
                for (var overlay : overlays) {
                    Files.delete(overlay);
                }
            }
        }
    }

    /**
     * Returns at once. The next epoch takes the taps over when it starts here soon; it may start
     * elsewhere, or never.
     */
    void removeTapsLater(VmName vm) {
        Thread.ofVirtual()
                .name("taps-" + vm)
                .start(() -> {
                    if (Waiting.millis(TAPS_KEPT.toMillis())) {
                        removeTaps(vm);
                    }
                });
    }

    private void removeTaps(VmName vm) {
        try {
            shared.work()
                    .aloneStep(
                            vm,
                            () -> {
                                var ended =
                                        ReplicaFiles.of(shared.settings().runDir(), vm).stream()
                                                .flatMap(files ->
                                                        FoundReplicas.manifest(files).stream())
                                                .toList();
                                if (ended.stream().allMatch(one -> one.phase() == Phase.ENDED)) {
                                    ended.forEach(shared.remains()::removeTaps);
                                }
                            });
        } catch (IOException | RuntimeException e) {
            log.warn("Could not remove the tap devices of {}", vm, e);
        }
    }
}
