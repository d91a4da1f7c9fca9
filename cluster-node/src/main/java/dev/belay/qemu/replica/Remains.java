package dev.belay.qemu.replica;

import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.libvirt.StartDefinition;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Manifest.Leashed;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes away what a replica consists of. Every step may be repeated, since any process that did it
 * may have died in the middle. Blocks.
 */
public final class Remains {
    private static final Logger log = LoggerFactory.getLogger(Remains.class);
    private static final Duration KILL_LIMIT = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 2;

    private final Gate gate;
    private final LegFiles legs;

    private final Path runDir;

    public Remains(Gate gate, LegFiles legs, Path runDir) {
        this.runDir = runDir;
        this.gate = gate;
        this.legs = legs;
    }

    /**
     * Kills all processes of the replica and returns when they are gone; with them their exports
     * and the locks of their disks.
     */
    static void kill(ReplicaFiles files, Optional<Manifest> manifest) {
        // First, so that libvirt cannot add a QEMU after the search.
        manifest.map(Manifest::spec)
                .filter(spec -> !spec.runsOnXen())
                .ifPresent(spec -> LibvirtGuest.withdraw(files, spec));
        var processes = under(files.dir());
        manifest.ifPresent(known -> {
            known.qemu().ifPresent(leashed -> addTo(processes, leashed));
            known.tpm().ifPresent(leashed -> addTo(processes, leashed));
            known.storage().ifPresent(leashed -> addTo(processes, leashed));
        });
        killAll(processes);
    }

    /** Like kill, but trusts the manifest, which spares a search through all processes. */
    static void killKnown(Manifest manifest) {
        var processes = new HashSet<ProcessId>();
        manifest.qemu().ifPresent(leashed -> addTo(processes, leashed));
        manifest.tpm().ifPresent(leashed -> addTo(processes, leashed));
        manifest.storage().ifPresent(leashed -> addTo(processes, leashed));
        killAll(processes);
    }

    private static void addTo(Set<ProcessId> processes, Leashed leashed) {
        processes.add(leashed.program());
        processes.add(leashed.leash());
    }

    public static void killAll(Set<ProcessId> processes) {
        processes.forEach(ProcessId::kill);
        var end = TimeMark.after(KILL_LIMIT);
        var left = List.copyOf(processes);
        while (!(left = left.stream().filter(ProcessId::isAlive).toList()).isEmpty()) {
            if (end.hasPassed() || !Waiting.millis(POLL_MILLIS)) {
                throw new HypervisorException(
                        "Process "
                                + left.getFirst().pid()
                                + " was killed but is stuck in the kernel, most likely on unresponsive storage. Fix the storage or reboot the server.",
                        false);
            }
        }
    }

    /** Of a replica that keeps its disks. */
    void removeGuest(Manifest manifest) {
        var processes = new HashSet<ProcessId>();
        manifest.qemu().ifPresent(leashed -> addTo(processes, leashed));
        manifest.tpm().ifPresent(leashed -> addTo(processes, leashed));
        withdraw(manifest);
        killAll(processes);
        removeTaps(manifest.taps());
    }

    private void withdraw(Manifest manifest) {
        var right = manifest.right();
        var files = ReplicaFiles.of(runDir, right.vm(), right.epoch());
        boolean hasVifs = manifest.spec().runsOnXen() && files.libvirt().isPresent();
        LibvirtGuest.withdraw(files, manifest.spec());
        if (hasVifs) {
            gate.release(manifest.taps());
        }
    }

    /** A Xen guest outlives a watchdog that was killed, though without its disks. */
    void silence(Manifest manifest) {
        if (manifest.spec().runsOnXen()) {
            gate.mute(manifest.taps());
            gate.closeUntilGrant(manifest.taps());
        }
    }

    /** Taps and overlays; the processes must be gone. */
    void remove(Manifest manifest) {
        withdraw(manifest);
        removeTaps(manifest.taps());
        removeOverlays(manifest);
    }

    /** Unless they are gone already. */
    public void removeTaps(Manifest manifest) {
        removeTaps(manifest.taps().stream().filter(Taps::exists).toList());
    }

    private void removeTaps(List<String> taps) {
        Taps.delete(taps);
        gate.release(taps);
    }

    /** All but the taps, which are closed: a next epoch that starts soon takes them over. */
    void removeButTaps(Manifest manifest) {
        gate.close(manifest.taps());
        withdraw(manifest);
        removeOverlays(manifest);
    }

    /** A failed disk must not delay a failover. No other epoch uses these files. */
    private void removeOverlays(Manifest manifest) {
        if (manifest.hasLeftDisks()) {
            return;
        }
        try {
            for (var overlay : manifest.overlays()) {
                Files.deleteIfExists(overlay);
            }
            legs.discard(manifest.spec(), manifest.right().epoch());
        } catch (IOException e) {
            log.warn("Could not delete the overlays of {}: {}", manifest.right(), e.toString());
        }
    }

    /** Like clear, but leaves, closed, the taps that the next epoch takes over. */
    public void clearFor(List<String> successor, ReplicaFiles files, Optional<Manifest> manifest)
            throws IOException {
        kill(files, manifest);
        if (manifest.isPresent()) {
            removeButTaps(manifest.get());
            clearTapsFor(successor, manifest.get());
        }
    }

    /** Takes away the taps that the next epoch does not take over. */
    public void clearTapsFor(List<String> successor, Manifest manifest) {
        removeTaps(manifest.taps().stream().filter(tap -> !successor.contains(tap)).toList());
    }

    /** Everything but the folder with the manifest. */
    public void clear(ReplicaFiles files, Optional<Manifest> manifest) throws IOException {
        kill(files, manifest);
        if (manifest.isPresent()) {
            remove(manifest.get());
        }
    }

    /**
     * Processes whose command line names a place under the folder as only ours do. Finds also what
     * was started a moment before the node's JVM died, before the manifest could tell.
     */
    public static Set<ProcessId> under(Path dir) {
        var found = new HashSet<ProcessId>();
        try (var entries = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            for (var entry : entries) {
                if (belongs(arguments(entry), dir + "/")) {
                    ProcessId.of(Long.parseLong(entry.getFileName().toString()))
                            .ifPresent(found::add);
                }
            }
        } catch (IOException e) {
            throw new HypervisorException("Cannot read /proc: " + e.getMessage(), false);
        }
        return found;
    }

    /** Of a folder in /proc; none when the process is gone. */
    public static List<String> arguments(Path process) {
        try {
            var line = Files.readString(process.resolve("cmdline"), StandardCharsets.ISO_8859_1);
            return new ArrayList<>(List.of(line.split("\0")));
        } catch (IOException e) {
            return List.of();
        }
    }

    private static boolean belongs(List<String> arguments, String prefix) {
        var marker = StartDefinition.MARKER + QemuCommand.option(prefix);
        var qmp = "socket,id=qmp0,path=" + QemuCommand.option(prefix);
        for (var i = 0; i < arguments.size(); i++) {
            if (arguments.get(i).startsWith(qmp)
                    || arguments.get(i).startsWith(marker)
                    || (i > 0
                            && arguments.get(i - 1).equals("--status")
                            && arguments.get(i).startsWith(prefix))) {
                return true;
            }
        }
        return false;
    }
}
