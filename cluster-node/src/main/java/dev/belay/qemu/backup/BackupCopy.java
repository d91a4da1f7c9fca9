package dev.belay.qemu.backup;

import dev.belay.backup.BackgroundCheck;
import dev.belay.backup.BackupWriter;
import dev.belay.job.Progress;
import dev.belay.job.StepNews;
import dev.belay.model.ByteCount;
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
 * Copies the disks into a backup. The earlier backups of its chain are verified at the same time,
 * so that the snapshot is not held for a separate pass over them. Blocks.
 */
final class BackupCopy {
    /** The percentage at which the disks are copied. The rest is for the checksums. */
    static final int COPIED = 90;

    private record Disk(String name, RawDisk source, DataMap data) {}

    private final BackupWriter writer;
    private final BackupImages images;
    private final StepNews news;
    private final Runnable check;

    /** Calls {@code check} several times a second, which throws to cancel the work. */
    BackupCopy(QemuSettings settings, BackupWriter writer, StepNews news, Runnable check) {
        this.writer = writer;
        this.images = new BackupImages(settings, check);
        this.news = news;
        this.check = check;
    }

    void run(Map<String, RawDisk> sources) throws IOException {
        news.bytes(0, 0);
        var disks = new ArrayList<Disk>();
        for (var source : new TreeMap<>(sources).entrySet()) {
            disks.add(new Disk(source.getKey(), source.getValue(), images.map(source.getValue())));
        }
        writer.chooseParent();
        var damage = copyAndVerify(disks);
        if (damage.isPresent()) {
            news.tell(Progress.ofWarning(damage.get()));
            copy(disks);
        }
    }

    /** Returns the damage to the chain, which makes what was copied worthless. */
    private Optional<String> copyAndVerify(List<Disk> disks) throws IOException {
        try (var chain = new BackgroundCheck(writer::verifyParent)) {
            boolean changed;
            try {
                changed = copy(disks);
            } catch (HypervisorException e) {
                // qemu-img may have been the first to run into the damage.
                return Optional.of(chain.await(this::verifying).orElseThrow(() -> e));
            }
            var damage = chain.await(this::verifying);
            if (!changed && damage.isEmpty()) {
                writer.markUnchanged();
            }
            return damage;
        }
    }

    private void verifying(ByteCount bytes) {
        check.run();
        news.bytes(COPIED, bytes.done(), bytes.total());
    }

    /** Returns whether any disk differs from its base. */
    private boolean copy(List<Disk> disks) throws IOException {
        long total = disks.stream().mapToLong(disk -> disk.data().dataBytes()).sum();
        long copied = 0;
        boolean changed = false;
        for (var disk : disks) {
            long before = copied;
            LongConsumer progress =
                    bytes ->
                            news.bytes(
                                    new ByteCount(before + bytes, total).percent() * COPIED / 100,
                                    before + bytes,
                                    total);
            var image = writer.image(disk.name());
            var base = writer.base(disk.name());
            if (base.isPresent()) {
                changed |=
                        images.saveChanges(disk.source(), disk.data(), base.get(), image, progress);
            } else {
                images.save(disk.source(), disk.data(), image, progress);
                changed = true;
            }
            copied += disk.data().dataBytes();
        }
        return changed;
    }
}
