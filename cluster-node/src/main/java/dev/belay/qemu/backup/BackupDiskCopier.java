package dev.belay.qemu.backup;

import dev.belay.backup.BackgroundVerification;
import dev.belay.backup.BackupWriter;
import dev.belay.job.ProgressLine;
import dev.belay.job.ProgressStream;
import dev.belay.model.ByteProgress;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongConsumer;

/**
 * Copies a snapshot of a VM's disks into a backup. An incremental backup depends on a chain of
 * earlier backups, which must be verified. Verifying during the copy shortens the job, so the
 * snapshot can be released sooner. All methods block.
 */
final class BackupDiskCopier {
    /**
     * The share of the reported progress that copying takes. Computing checksums takes the
     * remainder.
     */
    static final int COPY_PHASE_PERCENT = 90;

    private record Disk(String name, RawDisk source, DataMap dataMap) {}

    private final BackupWriter writer;
    private final BackupImages images;
    private final ProgressStream reporter;
    private final Runnable throwIfCanceled;

    /**
     * Creates a copier.
     *
     * @param throwIfCanceled called several times a second; throws to cancel the work
     */
    BackupDiskCopier(
            QemuSettings settings,
            BackupWriter writer,
            ProgressStream reporter,
            Runnable throwIfCanceled) {
        this.writer = writer;
        this.images = new BackupImages(settings, throwIfCanceled);
        this.reporter = reporter;
        this.throwIfCanceled = throwIfCanceled;
    }

    /**
     * Copies the disks, and starts over with a full backup if the chain turns out to be damaged.
     */
    void run(Map<String, RawDisk> sources) throws IOException {
        reporter.reportBytes(0, 0);
        var disks = new ArrayList<Disk>();
        for (var source : new TreeMap<>(sources).entrySet()) {
            disks.add(
                    new Disk(
                            source.getKey(),
                            source.getValue(),
                            images.readDataMap(source.getValue())));
        }
        writer.chooseParent();
        var damage = copyWhileVerifyingChain(disks);
        if (damage.isPresent()) {
            reporter.send(ProgressLine.ofWarning(damage.get()));
            copy(disks);
        }
    }

    /**
     * Returns a description of any damage to the chain, which makes the new incremental copy
     * unusable.
     */
    private Optional<String> copyWhileVerifyingChain(List<Disk> disks) throws IOException {
        try (var chainCheck = new BackgroundVerification(writer::verifyParent)) {
            boolean changed;
            try {
                changed = copy(disks);
            } catch (HypervisorException e) {
                // The copy may have failed because the chain is damaged. Rethrow only if the chain
                // is intact.
                return Optional.of(chainCheck.await(this::reportVerification).orElseThrow(() -> e));
            }
            var damage = chainCheck.await(this::reportVerification);
            if (!changed && damage.isEmpty()) {
                writer.markUnchanged();
            }
            return damage;
        }
    }

    private void reportVerification(ByteProgress progress) {
        throwIfCanceled.run();
        reporter.reportBytes(COPY_PHASE_PERCENT, progress.doneBytes(), progress.totalBytes());
    }

    /** Copies the disks, and returns whether any disk has changed since the previous backup. */
    private boolean copy(List<Disk> disks) throws IOException {
        long totalBytes = disks.stream().mapToLong(disk -> disk.dataMap().dataBytes()).sum();
        long copiedBytes = 0;
        boolean changed = false;
        for (var disk : disks) {
            long copiedBefore = copiedBytes;
            LongConsumer progress =
                    bytes ->
                            reporter.reportBytes(
                                    new ByteProgress(copiedBefore + bytes, totalBytes).percent()
                                            * COPY_PHASE_PERCENT
                                            / 100,
                                    copiedBefore + bytes,
                                    totalBytes);
            var image = writer.imagePath(disk.name());
            var backingImage = writer.backingImage(disk.name());
            if (backingImage.isPresent()) {
                changed |=
                        images.saveChanges(
                                disk.source(), disk.dataMap(), backingImage.get(), image, progress);
            } else {
                images.saveWholeDisk(disk.source(), disk.dataMap(), image, progress);
                changed = true;
            }
            copiedBytes += disk.dataMap().dataBytes();
        }
        return changed;
    }
}
