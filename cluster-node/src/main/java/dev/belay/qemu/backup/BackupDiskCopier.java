package dev.belay.qemu.backup;

import dev.belay.backup.BackgroundVerification;
import dev.belay.backup.BackupWriter;
import dev.belay.job.ProgressLine;
import dev.belay.job.ProgressStream;
import dev.belay.model.ByteProgress;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongConsumer;

/**
 * Copies a snapshot of a VM's disks into a backup. An incremental backup depends on a chain of
 * earlier backups. If it has to compare a whole disk, or the chain was touched, or it is about to
 * replace an older chain, it verifies the chain. Verifying during the copy shortens the job, so the
 * snapshot can be released sooner. All methods block.
 */
final class BackupDiskCopier {
    /**
     * The share of the reported progress that copying takes. Computing checksums takes the
     * remainder.
     */
    static final int COPY_PHASE_PERCENT = 90;

    /**
     * If a disk is tracked, its map has the changed chunks. Otherwise, it has all chunks with data.
     */
    private record Disk(SourceDisk source, DataMap dataMap, boolean isTracked) {
        String name() {
            return source.spec().name();
        }
    }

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
    void run(List<SourceDisk> sources) throws IOException {
        reporter.reportBytes(0, 0);
        for (var source : sources) {
            source.changes()
                    .ifPresent(changes ->
                            writer.setBaselines(source.spec().name(), changes.baselines()));
        }
        writer.chooseParent().map(ProgressLine::ofWarning).ifPresent(reporter::send);
        var damage = copyWhileVerifyingChain(plan(sources));
        if (damage.isPresent()) {
            reporter.send(ProgressLine.ofWarning(damage.get()));
            copy(plan(sources));
        }
    }

    private List<Disk> plan(List<SourceDisk> sources) throws IOException {
        var disks = new ArrayList<Disk>();
        for (var source : sources) {
            var changes = findChanges(source);
            disks.add(
                    new Disk(
                            source,
                            changes.isPresent()
                                    ? changes.get()
                                    : images.readDataMap(source.image()),
                            changes.isPresent()));
        }
        disks.sort(Comparator.comparing(Disk::name));
        return disks;
    }

    private Optional<DataMap> findChanges(SourceDisk source) {
        var name = source.spec().name();
        if (writer.backingImage(name).isEmpty()
                || source.spec().isFirmwareStorage()
                || source.spec().isWritableShared()) {
            return Optional.empty();
        }
        try {
            var changes =
                    source.changes()
                            .orElseThrow(() ->
                                    new IOException(
                                            "it has no usable change map. Tracking begins when the VM next starts or migrates"));
            return Optional.of(DataMap.of(changes.since(writer.parentBaselines(name))));
        } catch (IOException e) {
            reporter.send(
                    ProgressLine.ofWarning(
                            "disk '%s' is read in full, because %s"
                                    .formatted(name, e.getMessage())));
            return Optional.empty();
        }
    }

    /**
     * Returns a description of any damage to the chain, which makes the new incremental copy
     * unusable.
     */
    private Optional<String> copyWhileVerifyingChain(List<Disk> disks) throws IOException {
        if (disks.stream()
                        .allMatch(disk ->
                                disk.isTracked() || disk.source().spec().isFirmwareStorage())
                && writer.isParentUntouched()) {
            try {
                if (!copy(disks)) {
                    writer.markUnchanged();
                }
            } catch (HypervisorException e) {
                if (BackupTarget.isFull(e)) {
                    throw e;
                }
                return Optional.of(
                        writer.verifyParent(this::reportVerification).orElseThrow(() -> e));
            }
            return writer.verifyParentForPruning(this::reportVerification);
        }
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
            if (disk.isTracked() && writer.backingImage(disk.name()).isEmpty()) {
                // The chain has just been found damaged, so the copy starts over.
                return true;
            }
            try (var image = writer.createImage(disk.name())) {
                changed |= copy(disk, image.path(), progress);
            }
            copiedBytes += disk.dataMap().dataBytes();
        }
        return changed;
    }

    private boolean copy(Disk disk, Path image, LongConsumer progress) throws IOException {
        var source = disk.source().image();
        var base = writer.backingImage(disk.name());
        if (base.isEmpty()) {
            images.saveWholeDisk(source, disk.dataMap(), image, progress);
            return true;
        }
        return disk.isTracked()
                ? images.saveTrackedChanges(source, disk.dataMap(), base.get(), image, progress)
                : images.saveChanges(source, disk.dataMap(), base.get(), image, progress);
    }
}
