package dev.belay.qemu.replica;

import dev.belay.model.Adopted;
import dev.belay.model.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.XenHost;
import dev.belay.qemu.libvirt.StartDefinition;
import dev.belay.qemu.libvirt.StartDirectory;
import dev.belay.qemu.libvirt.Virsh;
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
 * The domain of a Xen guest (safety.md 32). It is no process, so its instance lives by the storage
 * daemon, whose watchdog also stops the domain. Blocks.
 */
public record XenGuest(Replica replica) {
    private static final Logger log = LoggerFactory.getLogger(XenGuest.class);
    private static final Virsh VIRSH = new Virsh(Adopted.Driver.XEN);
    private static final Duration LIMIT = Duration.ofSeconds(30);
    private static final long POLL_MILLIS = 1000;

    /** Polling takes at most about a twentieth of a slow dom0's time. */
    private static final int IDLE_FACTOR = 20;

    /** Creates the domain paused, on the storage daemon's disks and under its watchdog. */
    public void create(StorageDaemon storage) throws IOException {
        var spec = replica.manifest().spec();
        var directory = replica.libvirt().prepare();
        var devices = new ArrayList<Path>();
        for (int k = 0; k < spec.disks().size(); k++) {
            storage.exportAsFile(replica.right(), spec, k, directory.disk(k));
            // Xen's own script would leak its loop device once the daemon is gone.
            var loop =
                    Tool.run(
                            LIMIT,
                            List.of("losetup", "--find", "--show", directory.disk(k).toString()));
            if (!loop.ok()) {
                throw new HypervisorException(
                        "Cannot create a loop device: " + loop.complaint(), true);
            }
            devices.add(Path.of(loop.output().strip()));
        }
        replica.libvirt()
                .create(
                        new StartDefinition(spec, directory).onXen(replica.taps(), devices),
                        directory);
        var id = VIRSH.query("domid", uuid());
        Files.writeString(idFile(), id);
        new Leash(replica.files().leashSocket(ReplicaFiles.Role.STORAGE))
                .guardDomain(Integer.parseInt(id));
    }

    public void resume() {
        VIRSH.change("resume", uuid());
    }

    /**
     * Asks the guest to shut down. {@code virsh shutdown} can block libvirt while it waits for an
     * answer.
     */
    void shutDown() {
        try {
            var key = "/local/domain/" + Files.readString(idFile()) + "/control/shutdown";
            var result = Tool.run(LIMIT, List.of("xenstore-write", key, "poweroff"));
            if (!result.ok()) {
                throw new IOException(result.complaint());
            }
        } catch (IOException e) {
            log.warn(
                    "{}: could not send the shutdown request: {}", replica.right(), e.getMessage());
        }
    }

    /** Ends the instance when its domain ends. Returns then, or when this process lets go of it. */
    void watch(Runnable poweredOff) {
        int id;
        try {
            id = Integer.parseInt(Files.readString(idFile()));
        } catch (IOException e) {
            replica.killBecause("its domain ID is unreadable: " + e);
            return;
        }
        while (!replica.isReleased() && replica.isMainAlive()) {
            var begun = TimeMark.now();
            var state = XenHost.state(id);
            if (state != XenHost.State.RUNNING && replica.isMainAlive()) {
                if (state == XenHost.State.POWERED_OFF) {
                    poweredOff.run();
                }
                replica.killBecause(state.name().toLowerCase(Locale.ROOT));
            }
            if (!Waiting.millis(
                    Math.clamp(
                            begun.elapsed().multipliedBy(IDLE_FACTOR).toMillis(),
                            POLL_MILLIS,
                            LIMIT.toMillis()))) {
                return;
            }
        }
    }

    static void remove(VmSpec spec, StartDirectory directory) throws IOException {
        var adopted = spec.adopted().orElseThrow();
        if (VIRSH.status(adopted.domain()).contains(directory.ticket())) {
            VIRSH.destroyOwn(adopted.domain(), adopted.uuid());
        }
        try (var loops = Files.newDirectoryStream(Path.of("/sys/block"), "loop*")) {
            for (var loop : loops) {
                var file = loop.resolve("loop/backing_file");
                if (Files.exists(file)
                        && Files.readString(file).startsWith(directory.path() + "/")) {
                    Tool.run(LIMIT, List.of("losetup", "--detach", "/dev/" + loop.getFileName()));
                }
            }
        }
        for (int k = 0; k < spec.disks().size(); k++) {
            Tool.run(LIMIT, List.of("umount", "--lazy", directory.disk(k).toString()));
        }
    }

    private Path idFile() {
        return replica.files().dir().resolve("domain-id");
    }

    private String uuid() {
        return replica.manifest().spec().adopted().orElseThrow().uuid();
    }
}
