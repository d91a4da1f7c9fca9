package dev.belay.qemu.replica;

import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.libvirt.StartDefinition;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.Manifest.WatchedProcess;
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
public final class ReplicaCleaner {
    private static final Logger log = LoggerFactory.getLogger(ReplicaCleaner.class);
    private static final Duration KILL_LIMIT = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 2;

    private final PacketFilter packetFilter;
    private final DiskCopyFiles diskCopies;

    private final Path runDir;

    public ReplicaCleaner(PacketFilter packetFilter, DiskCopyFiles diskCopies, Path runDir) {
        this.runDir = runDir;
        this.packetFilter = packetFilter;
        this.diskCopies = diskCopies;
    }

    /**
     * Kills all processes of the replica and returns when they are gone; with them their exports
     * and the locks of their disks.
     */
    static void kill(ReplicaFiles files, Optional<Manifest> manifest) {
        // First, so that libvirt cannot add a QEMU after the search.
        manifest.map(Manifest::spec)
                .filter(spec -> !spec.runsOnXen())
                .ifPresent(spec -> LibvirtGuest.cleanUp(files, spec));
        var processes = findProcessesUsing(files.dir());
        manifest.ifPresent(contents -> {
            contents.qemu().ifPresent(process -> addTo(processes, process));
            contents.tpm().ifPresent(process -> addTo(processes, process));
            contents.storage().ifPresent(process -> addTo(processes, process));
        });
        killAll(processes);
    }

    /** Like kill, but trusts the manifest, which spares a search through all processes. */
    static void killListedProcesses(Manifest manifest) {
        var processes = new HashSet<ProcessId>();
        manifest.qemu().ifPresent(process -> addTo(processes, process));
        manifest.tpm().ifPresent(process -> addTo(processes, process));
        manifest.storage().ifPresent(process -> addTo(processes, process));
        killAll(processes);
    }

    private static void addTo(Set<ProcessId> processes, WatchedProcess process) {
        processes.add(process.program());
        processes.add(process.watchdog());
    }

    public static void killAll(Set<ProcessId> processes) {
        processes.forEach(ProcessId::kill);
        var deadline = TimeMark.after(KILL_LIMIT);
        var survivors = List.copyOf(processes);
        while (!(survivors = survivors.stream().filter(ProcessId::isAlive).toList()).isEmpty()) {
            if (deadline.hasPassed() || !Await.sleepMillis(POLL_MILLIS)) {
                throw new HypervisorException(
                        "Process "
                                + survivors.getFirst().pid()
                                + " was killed but is stuck in the kernel, most likely on unresponsive storage. Fix the storage or reboot the server.",
                        false);
            }
        }
    }

    /** Of a replica that keeps its disks. */
    void removeGuest(Manifest manifest) {
        var processes = new HashSet<ProcessId>();
        manifest.qemu().ifPresent(process -> addTo(processes, process));
        manifest.tpm().ifPresent(process -> addTo(processes, process));
        cleanUpLibvirtStart(manifest);
        killAll(processes);
        removeTaps(manifest.taps());
    }

    private void cleanUpLibvirtStart(Manifest manifest) {
        var runRight = manifest.runRight();
        var files = ReplicaFiles.of(runDir, runRight.vm(), runRight.epoch());
        boolean hasXenNics = manifest.spec().runsOnXen() && files.startDirectory().isPresent();
        LibvirtGuest.cleanUp(files, manifest.spec());
        if (hasXenNics) {
            packetFilter.release(manifest.taps());
        }
    }

    /** A Xen guest outlives a watchdog that was killed, though without its disks. */
    void blockXenOutput(Manifest manifest) {
        if (manifest.spec().runsOnXen()) {
            packetFilter.mute(manifest.taps());
            packetFilter.closeUntilGrant(manifest.taps());
        }
    }

    /** Taps and overlays; the processes must be gone. */
    void removeResources(Manifest manifest) {
        cleanUpLibvirtStart(manifest);
        removeTaps(manifest.taps());
        removeOverlays(manifest);
    }

    /** Unless they are gone already. */
    public void removeTaps(Manifest manifest) {
        removeTaps(manifest.taps().stream().filter(Taps::exists).toList());
    }

    private void removeTaps(List<String> taps) {
        Taps.delete(taps);
        packetFilter.release(taps);
    }

    /** All but the taps, which are closed: a next epoch that starts soon takes them over. */
    void removeResourcesExceptTaps(Manifest manifest) {
        packetFilter.close(manifest.taps());
        cleanUpLibvirtStart(manifest);
        removeOverlays(manifest);
    }

    /** A failed disk must not delay a failover. No other epoch uses these files. */
    private void removeOverlays(Manifest manifest) {
        if (manifest.hasAbandonedLocalDisks()) {
            return;
        }
        try {
            for (var overlay : manifest.overlays()) {
                Files.deleteIfExists(overlay);
            }
            diskCopies.discardOverlays(manifest.spec(), manifest.runRight().epoch());
        } catch (IOException e) {
            log.warn("Could not delete the overlays of {}: {}", manifest.runRight(), e.toString());
        }
    }

    /** Like clear, but leaves, closed, the taps that the next epoch takes over. */
    public void killAndRemoveExceptTaps(List<String> reusedTaps, ReplicaFiles files, Optional<Manifest> manifest)
            throws IOException {
        kill(files, manifest);
        if (manifest.isPresent()) {
            removeResourcesExceptTaps(manifest.get());
            removeTapsExcept(reusedTaps, manifest.get());
        }
    }

    /** Takes away the taps that the next epoch does not take over. */
    public void removeTapsExcept(List<String> reusedTaps, Manifest manifest) {
        removeTaps(manifest.taps().stream().filter(tap -> !reusedTaps.contains(tap)).toList());
    }

    /** Everything but the folder with the manifest. */
    public void killAndRemove(ReplicaFiles files, Optional<Manifest> manifest) throws IOException {
        kill(files, manifest);
        if (manifest.isPresent()) {
            removeResources(manifest.get());
        }
    }

    /**
     * Processes whose command line names a place under the folder as only ours do. Finds also what
     * was started a moment before the node's JVM died, before the manifest could tell.
     */
    public static Set<ProcessId> findProcessesUsing(Path dir) {
        var processes = new HashSet<ProcessId>();
        try (var entries = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            for (var entry : entries) {
                if (refersToDirectory(readArguments(entry), dir + "/")) {
                    ProcessId.of(Long.parseLong(entry.getFileName().toString()))
                            .ifPresent(processes::add);
                }
            }
        } catch (IOException e) {
            throw new HypervisorException("Cannot read /proc: " + e.getMessage(), false);
        }
        return processes;
    }

    /** Of a folder in /proc; none when the process is gone. */
    public static List<String> readArguments(Path procDir) {
        try {
            var line = Files.readString(procDir.resolve("cmdline"), StandardCharsets.ISO_8859_1);
            return new ArrayList<>(List.of(line.split("\0")));
        } catch (IOException e) {
            return List.of();
        }
    }

    private static boolean refersToDirectory(List<String> arguments, String prefix) {
        var identityArg = StartDefinition.IDENTITY_ARG_PREFIX + QemuCommand.escapeOption(prefix);
        var qmpArg = "socket,id=qmp0,path=" + QemuCommand.escapeOption(prefix);
        for (var i = 0; i < arguments.size(); i++) {
            if (arguments.get(i).startsWith(qmpArg)
                    || arguments.get(i).startsWith(identityArg)
                    || (i > 0
                            && arguments.get(i - 1).equals("--status")
                            && arguments.get(i).startsWith(prefix))) {
                return true;
            }
        }
        return false;
    }
}
