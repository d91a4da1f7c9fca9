package dev.belay.qemu;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.LocalBackupStore;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
import dev.belay.model.FileRequest;
import dev.belay.model.VmName;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.isolated.BackupFileServer;
import dev.belay.qemu.isolated.IsolatedBoot;
import dev.belay.qemu.isolated.RestoreTestRun;
import dev.belay.qemu.isolated.SavedDisks;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.IsolatedGuests;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs this server's isolated guests, and one restore test at a time. This class is thread-safe.
 */
final class QemuIsolatedGuests implements IsolatedGuests {
    private static final Logger log = LoggerFactory.getLogger(QemuIsolatedGuests.class);

    private final QemuInstallation installation;
    private final Confinement confinement;
    private final LocalImageStore images;
    private final LocalBackupStore backups;
    private final BackupFileServer fileServer = new BackupFileServer();
    private final AtomicReference<Optional<IsolatedBoot>> runningTest =
            new AtomicReference<>(Optional.empty());

    QemuIsolatedGuests(
            QemuInstallation installation,
            Confinement confinement,
            LocalImageStore images,
            LocalBackupStore backups) {
        this.installation = installation;
        this.confinement = confinement;
        this.images = images;
        this.backups = backups;
    }

    /** Call this before the first isolated guest starts. */
    void removeLeftovers() {
        try {
            IsolatedBoot.removeLeftovers(installation.settings());
        } catch (IOException e) {
            log.warn("Cannot remove the files of earlier isolated guests", e);
        }
    }

    @Override
    public CompletionStage<DataChannel> test(String directory, VmSpec spec) {
        return test(spec, _ -> SavedDisks.of(new BackupDirectory(Path.of(directory))));
    }

    /** Opens the disks for a boot, which it may end. */
    interface DiskOpener {
        SavedDisks open(IsolatedBoot boot) throws IOException;
    }

    CompletionStage<DataChannel> test(VmSpec requestedSpec, DiskOpener opener) {
        return VmWorkQueue.runInBackground(
                "prepare a restore test",
                () -> {
                    var settings = confinedSettings();
                    var spec = images.paths().resolve(requestedSpec);
                    try {
                        IsolatedBoot.requireRoom(settings, spec.memoryMiB());
                    } catch (IOException e) {
                        throw new HypervisorException(String.valueOf(e.getMessage()), true);
                    }
                    if (runningTest.get().isPresent()) {
                        throw busy();
                    }
                    return new ProgressChannel(
                            new ProgressJob(
                                    "restore test of " + spec.name(),
                                    job -> {
                                        var verdict = runTest(settings, spec, opener, job);
                                        job.send(
                                                ProgressLine.succeeded(
                                                        Map.of(
                                                                "passed",
                                                                verdict.hasPassed(),
                                                                "detail",
                                                                verdict.detail())));
                                    }));
                });
    }

    private RestoreTestRun.Verdict runTest(
            QemuSettings settings, VmSpec spec, DiskOpener opener, ProgressJob job)
            throws IOException {
        var boot = new IsolatedBoot(settings);
        if (runningTest.getAndUpdate(other -> other.or(() -> Optional.of(boot))).isPresent()) {
            throw busy();
        }
        try (var disks = opener.open(boot);
                boot) {
            return new RestoreTestRun(boot, spec, job)
                    .run(installation.machineType(spec.firmware()), disks);
        } finally {
            runningTest.set(Optional.empty());
        }
    }

    @Override
    public CompletionStage<DataChannel> readFiles(FileRequest request) {
        return VmWorkQueue.runInBackground(
                "read the files of a backup",
                () ->
                        fileServer.serve(
                                request,
                                confinedSettings(),
                                installation.machineType(Firmware.BIOS),
                                backups.removalGuard()));
    }

    private static HypervisorException busy() {
        return new HypervisorException(
                "another restore test is running; try again when it has finished", true);
    }

    private QemuSettings confinedSettings() {
        if (!confinement.shouldConfine()) {
            throw new HypervisorException(
                    "the server cannot confine QEMU, and a backup never boots unconfined. See belay doctor",
                    false);
        }
        return installation.effectiveSettings();
    }

    /** Gives a test's memory and CPUs to a VM that starts here. Returns at once. */
    void yieldTo(VmName vm) {
        runningTest.get().ifPresent(boot -> boot.end("it was stopped to make room for " + vm));
    }
}
