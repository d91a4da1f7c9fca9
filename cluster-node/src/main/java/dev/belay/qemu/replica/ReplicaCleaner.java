package dev.belay.qemu.replica;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.libvirt.StartDefinition;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.relay.Relay;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.Manifest.WatchedProcess;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.storage.SharedDisks;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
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
 * Cleans up after a replica (one VM's instance on this server) by killing the processes and
 * removing the resources that its {@link Manifest} lists. Every step is idempotent, because Belay
 * may crash partway through. All methods block.
 */
public final class ReplicaCleaner {
    private static final Logger log = LoggerFactory.getLogger(ReplicaCleaner.class);
    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 2;

    /** A watchdog and a lockstep relay name their replica's directory after these arguments. */
    private static final Set<String> ARGUMENTS_BEFORE_PATH =
            Set.of("--status", Relay.class.getName());

    private final PacketFilter packetFilter;
    private final DiskCopyFiles diskCopies;

    private final QemuSettings settings;

    public ReplicaCleaner(
            PacketFilter packetFilter, DiskCopyFiles diskCopies, QemuSettings settings) {
        this.settings = settings;
        this.packetFilter = packetFilter;
        this.diskCopies = diskCopies;
    }

    /**
     * Kills all processes of the replica and waits for them to exit, which releases their NBD
     * exports and disk locks.
     */
    static void kill(ReplicaFiles files, Optional<Manifest> manifest) {
        // Cancel any pending libvirt start first, so that no QEMU can appear after the process
        // search below.
        manifest.map(Manifest::spec)
                .filter(spec -> !spec.runsOnXen())
                .ifPresent(spec -> LibvirtGuest.cleanUp(files, spec));
        var processes = findProcessesUsing(files.dir());
        manifest.ifPresent(contents -> {
            contents.qemu().ifPresent(process -> addWithWatchdog(processes, process));
            contents.tpm().ifPresent(process -> addWithWatchdog(processes, process));
            contents.storage().ifPresent(process -> addWithWatchdog(processes, process));
        });
        killAll(processes);
    }

    /** Kills only the processes in the manifest, which avoids a scan of /proc. */
    static void killListedProcesses(Manifest manifest) {
        var processes = new HashSet<ProcessId>();
        manifest.qemu().ifPresent(process -> addWithWatchdog(processes, process));
        manifest.tpm().ifPresent(process -> addWithWatchdog(processes, process));
        manifest.storage().ifPresent(process -> addWithWatchdog(processes, process));
        killAll(processes);
    }

    private static void addWithWatchdog(Set<ProcessId> processes, WatchedProcess process) {
        processes.add(process.program());
        processes.add(process.watchdog());
    }

    public static void killAll(Set<ProcessId> processes) {
        processes.forEach(ProcessId::kill);
        var deadline = TimeMark.after(KILL_TIMEOUT);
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

    /** Removes the guest's processes and taps, but leaves the storage daemon running. */
    void removeGuest(Manifest manifest) {
        var processes = new HashSet<ProcessId>();
        manifest.qemu().ifPresent(process -> addWithWatchdog(processes, process));
        manifest.tpm().ifPresent(process -> addWithWatchdog(processes, process));
        cleanUpLibvirtStart(manifest);
        killAll(processes);
        removeTaps(manifest.taps());
    }

    private void cleanUpLibvirtStart(Manifest manifest) {
        var replicaId = manifest.replicaId();
        var files = ReplicaFiles.of(settings.runDir(), replicaId.vm(), replicaId.epoch());
        boolean hasXenNics =
                manifest.spec().runsOnXen() && files.libvirtStartDirectory().isPresent();
        LibvirtGuest.cleanUp(files, manifest.spec());
        if (hasXenNics) {
            packetFilter.uninstall(manifest.taps());
        }
    }

    /**
     * Blocks a Xen guest's network output. Unlike a QEMU guest, a Xen guest keeps running after its
     * watchdog process is killed. It only loses its disks.
     */
    void blockXenOutput(Manifest manifest) {
        if (manifest.spec().runsOnXen()) {
            packetFilter.mute(manifest.taps());
            packetFilter.closeUntilLeaseGranted(manifest.taps());
        }
    }

    /** Removes the tap devices and disk overlay files. The processes must have exited. */
    void removeResources(Manifest manifest) {
        cleanUpLibvirtStart(manifest);
        removeTaps(manifest.taps());
        removeOverlays(manifest);
        releaseSharedDisks(manifest);
    }

    public void removeExistingTaps(Manifest manifest) {
        removeTaps(manifest.taps().stream().filter(Taps::exists).toList());
    }

    private void removeTaps(List<String> taps) {
        Taps.delete(taps);
        packetFilter.uninstall(taps);
    }

    /**
     * Works like {@link #removeResources}, but keeps the taps with their output blocked, so that
     * the VM's next start can reuse them.
     */
    void removeResourcesExceptTaps(Manifest manifest) {
        packetFilter.closeTaps(manifest.taps());
        cleanUpLibvirtStart(manifest);
        removeOverlays(manifest);
        releaseSharedDisks(manifest);
    }

    private void releaseSharedDisks(Manifest manifest) {
        if (!manifest.isMirror()) {
            new SharedDisks(settings, manifest.replicaId(), manifest.spec()).release();
        }
    }

    /**
     * Errors are only logged, because a failed disk must not delay a failover. Leftover files are
     * harmless, because no later instance of the VM uses them.
     */
    private void removeOverlays(Manifest manifest) {
        if (manifest.hasAbandonedLocalDisks()) {
            return;
        }
        try {
            for (var overlay : manifest.overlays()) {
                Files.deleteIfExists(overlay);
            }
            diskCopies.discardOverlays(manifest.spec(), manifest.replicaId().epoch());
        } catch (IOException e) {
            log.warn("Could not delete the overlays of {}: {}", manifest.replicaId(), e.toString());
        }
    }

    /**
     * Works like {@link #killAndRemove}, but keeps {@code reusedTaps} for the VM's next start and
     * blocks their output.
     */
    public void killAndRemoveExceptTaps(
            List<String> reusedTaps, ReplicaFiles files, Optional<Manifest> manifest)
            throws IOException {
        kill(files, manifest);
        if (manifest.isPresent()) {
            removeResourcesExceptTaps(manifest.get());
            removeTapsExcept(reusedTaps, manifest.get());
        }
    }

    public void removeTapsExcept(List<String> reusedTaps, Manifest manifest) {
        removeTaps(manifest.taps().stream().filter(tap -> !reusedTaps.contains(tap)).toList());
    }

    /**
     * Kills the processes and removes all resources except the directory that holds the manifest.
     */
    public void killAndRemove(ReplicaFiles files, Optional<Manifest> manifest) throws IOException {
        kill(files, manifest);
        if (manifest.isPresent()) {
            removeResources(manifest.get());
        }
    }

    /**
     * Returns Belay's processes whose command line refers to the directory. Unlike the manifest,
     * the result includes processes that were started just before a JVM crash.
     */
    public static Set<ProcessId> findProcessesUsing(Path dir) {
        var processes = new HashSet<ProcessId>();
        try (var entries = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            for (var entry : entries) {
                if (refersToDirectory(readCommandLine(entry), dir + "/")) {
                    ProcessId.of(Long.parseLong(entry.getFileName().toString()))
                            .ifPresent(processes::add);
                }
            }
        } catch (IOException e) {
            throw new HypervisorException("Cannot read /proc: " + e.getMessage(), false);
        }
        return processes;
    }

    /** Returns an empty list if the process has exited. */
    public static List<String> readCommandLine(Path procDir) {
        try {
            var line = Files.readString(procDir.resolve("cmdline"), ISO_8859_1);
            return new ArrayList<>(List.of(line.split("\0")));
        } catch (IOException e) {
            return List.of();
        }
    }

    private static boolean refersToDirectory(List<String> arguments, String directoryPrefix) {
        var identityArg =
                StartDefinition.IDENTITY_ARG_PREFIX + QemuCommand.escapeOption(directoryPrefix);
        var qmpArg = "socket,id=qmp0,path=" + QemuCommand.escapeOption(directoryPrefix);
        for (var i = 0; i < arguments.size(); i++) {
            if (arguments.get(i).startsWith(qmpArg)
                    || arguments.get(i).startsWith(identityArg)
                    || (i > 0
                            && ARGUMENTS_BEFORE_PATH.contains(arguments.get(i - 1))
                            && arguments.get(i).startsWith(directoryPrefix))) {
                return true;
            }
        }
        return false;
    }

    DiskCopyFiles diskCopies() {
        return diskCopies;
    }
}
