package dev.belay.qemu.replica;

import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.qemu.host.XenHost;
import dev.belay.qemu.libvirt.StartDefinition;
import dev.belay.qemu.libvirt.StartDirectory;
import dev.belay.qemu.libvirt.Virsh;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.watchdog.Watchdog;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Controls the domain of a Xen guest (safety rule 32). A {@link Replica} needs a main process, but
 * a domain is not a process. The storage daemon takes that role. When the daemon's {@link Watchdog}
 * stops the daemon, it also stops the domain. All methods block.
 */
public record XenGuest(Replica replica) {
    private static final Logger log = LoggerFactory.getLogger(XenGuest.class);
    private static final Virsh VIRSH = new Virsh(AdoptedDomain.Driver.XEN);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(30);
    private static final long MIN_POLL_INTERVAL_MILLIS = 1000;

    /** Limits polling to about 5% of the time on a slow dom0. */
    private static final int SLEEP_TO_POLL_RATIO = 20;

    /**
     * Creates the domain in the paused state, and registers it with the storage daemon's watchdog.
     */
    public void create(StorageDaemon storage) throws IOException {
        var spec = replica.spec();
        var directory = replica.libvirt().createStartDirectory();
        var loopDevices = new ArrayList<Path>();
        for (int diskIndex = 0; diskIndex < spec.disks().size(); diskIndex++) {
            storage.exportAsFile(
                    replica.replicaId(), spec, diskIndex, directory.diskPath(diskIndex));
            // Create the loop device here. If Xen's block script created it, the device would leak
            // after the storage daemon exits.
            var losetup =
                    Tool.run(
                            COMMAND_TIMEOUT,
                            List.of(
                                    "losetup",
                                    "--find",
                                    "--show",
                                    directory.diskPath(diskIndex).toString()));
            if (!losetup.isSuccess()) {
                throw new HypervisorException(
                        "Cannot create a loop device: " + losetup.errorMessage(), true);
            }
            loopDevices.add(Path.of(losetup.output().strip()));
        }
        replica.libvirt()
                .createPausedDomain(
                        new StartDefinition(spec, directory).forXen(replica.taps(), loopDevices),
                        directory);
        var domainId = VIRSH.query("domid", uuid());
        Files.writeString(domainIdFile(), domainId);
        new Watchdog(replica.files().watchdogSocket(ReplicaFiles.Role.STORAGE))
                .guardXenDomain(Integer.parseInt(domainId));
    }

    public void resume() {
        VIRSH.execute("resume", uuid());
    }

    /**
     * Asks the guest to shut down. The request goes through XenStore, because {@code virsh
     * shutdown} can block libvirt while it waits for the guest.
     */
    void shutDown() {
        try {
            var key = "/local/domain/" + Files.readString(domainIdFile()) + "/control/shutdown";
            var result = Tool.run(COMMAND_TIMEOUT, List.of("xenstore-write", key, "poweroff"));
            if (!result.isSuccess()) {
                throw new IOException(result.errorMessage());
            }
        } catch (IOException e) {
            log.warn(
                    "{}: could not send the shutdown request: {}",
                    replica.replicaId(),
                    e.getMessage());
        }
    }

    /**
     * Polls the domain, and kills the replica when the domain stops. Returns once the replica has
     * exited or Belay has detached from it.
     */
    void watch(Runnable onPoweredOff) {
        int domainId;
        try {
            domainId = Integer.parseInt(Files.readString(domainIdFile()));
        } catch (IOException e) {
            replica.killWithReason("its domain ID is unreadable: " + e);
            return;
        }
        while (!replica.isDetached() && replica.isMainProcessAlive()) {
            var pollStartedAt = TimeMark.now();
            var state = XenHost.guestState(domainId);
            if (state != XenHost.GuestState.RUNNING && replica.isMainProcessAlive()) {
                if (state == XenHost.GuestState.POWERED_OFF) {
                    onPoweredOff.run();
                }
                replica.killWithReason(state.name().toLowerCase(Locale.ROOT));
            }
            if (!Await.sleepMillis(
                    Math.clamp(
                            pollStartedAt.elapsed().multipliedBy(SLEEP_TO_POLL_RATIO).toMillis(),
                            MIN_POLL_INTERVAL_MILLIS,
                            COMMAND_TIMEOUT.toMillis()))) {
                return;
            }
        }
    }

    /**
     * Destroys the domain, and then releases the disks' loop devices and mounts. The domain is
     * destroyed only if it belongs to the same start attempt as {@code directory}. A unique ID (the
     * ticket) in the domain's XML identifies the attempt.
     */
    static void remove(VmSpec spec, StartDirectory directory) throws IOException {
        var adoptedDomain = spec.adopted().orElseThrow();
        if (VIRSH.statusXml(adoptedDomain.domainName()).contains(directory.ticket())) {
            VIRSH.destroyIfStartedByBelay(adoptedDomain.domainName(), adoptedDomain.uuid());
        }
        try (var loopDevices = Files.newDirectoryStream(Path.of("/sys/block"), "loop*")) {
            for (var loopDevice : loopDevices) {
                var backingFileAttribute = loopDevice.resolve("loop/backing_file");
                if (Files.exists(backingFileAttribute)
                        && Files.readString(backingFileAttribute)
                                .startsWith(directory.path() + "/")) {
                    Tool.run(
                            COMMAND_TIMEOUT,
                            List.of("losetup", "--detach", "/dev/" + loopDevice.getFileName()));
                }
            }
        }
        for (int diskIndex = 0; diskIndex < spec.disks().size(); diskIndex++) {
            Tool.run(
                    COMMAND_TIMEOUT,
                    List.of("umount", "--lazy", directory.diskPath(diskIndex).toString()));
        }
    }

    private Path domainIdFile() {
        return replica.files().dir().resolve("domain-id");
    }

    private String uuid() {
        return replica.spec().adopted().orElseThrow().uuid();
    }
}
