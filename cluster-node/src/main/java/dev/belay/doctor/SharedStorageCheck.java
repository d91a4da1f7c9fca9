package dev.belay.doctor;

import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.storage.CheckedDisks;
import dev.belay.qemu.storage.DiskStorage;
import dev.belay.qemu.storage.NfsMount;
import dev.belay.qemu.storage.SharedDiskInspector;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Checks this server's access to the shared disks of the VMs that it runs or may take over. */
record SharedStorageCheck(QemuSettings settings) implements Check {
    private static final String SUBJECT = "shared storage";
    private static final Duration LONG_LEASE = Duration.ofSeconds(30);

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public Finding timeoutFinding() {
        return Finding.bad(
                SUBJECT, "The storage does not respond.", "Check its servers and its network.");
    }

    @Override
    public List<Finding> run() {
        return new CheckedDisks(settings).list().stream().map(this::check).distinct().toList();
    }

    private Finding check(DiskSpec disk) {
        var path = disk.path().orElseThrow();
        try {
            DiskStorage.of(settings, disk).check(disk);
            if (disk.isOn(DiskLocation.File.class)) {
                return checkFile(disk, Path.of(path));
            }
        } catch (IOException | HypervisorException e) {
            return Finding.bad(SUBJECT, path + " cannot be used.", String.valueOf(e.getMessage()));
        }
        if (disk.isOn(DiskLocation.BlockDevice.class)) {
            return Finding.degraded(
                    SUBJECT,
                    path + " has no reservations, so a failover needs a confirmed power-off.",
                    "Configure fence agents, or use a whole LUN as lun:WWID.");
        }
        return Finding.good(
                SUBJECT,
                path
                        + (disk.isOn(DiskLocation.Lun.class)
                                ? " supports persistent reservations."
                                : " is accessible and has the feature exclusive-lock."));
    }

    private Finding checkFile(DiskSpec disk, Path file) throws IOException {
        if (!Files.exists(file)) {
            return Finding.bad(SUBJECT, file + " does not exist.", "Mount its share.");
        }
        var hazard = SharedDiskInspector.findMountHazard(settings, disk);
        if (hazard.isPresent()) {
            return Finding.bad(SUBJECT, "VMs on this mount are not protected.", hazard.get());
        }
        return NfsMount.of(file)
                .map(SharedStorageCheck::describeLease)
                .orElse(
                        Finding.good(
                                SUBJECT,
                                "The files in %s are accessible. belay status shows whether the other servers see their locks."
                                        .formatted(file.getParent())));
    }

    private static Finding describeLease(NfsMount mount) {
        var description =
                "The options of %s are safe. A failover waits about %d s for the NFS server's lock lease."
                        .formatted(mount.mountPoint(), mount.lockLease().toSeconds());
        return mount.lockLease().compareTo(LONG_LEASE) > 0
                ? Finding.degraded(SUBJECT, description, "Shorten the lease on the NFS server.")
                : Finding.good(SUBJECT, description);
    }
}
