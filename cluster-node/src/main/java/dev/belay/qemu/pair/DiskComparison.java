package dev.belay.qemu.pair;

import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds where the other server's copies of the disks differ from these, when nobody knows how old
 * they are. Blocks.
 *
 * <p>First a bitmap begins to note what the guest writes. Only then this server's disks are read,
 * while nobody writes to the other one's. So what is neither noted nor differs is the same on both,
 * and the bitmap has all that must be copied.
 */
final class DiskComparison {
    private static final Logger log = LoggerFactory.getLogger(DiskComparison.class);

    /** Each is a command, for which QEMU's main loop needs a millisecond. */
    private static final int MOST_RANGES = 1000;

    /** Less than QEMU takes at a time. */
    private static final long LARGEST_STEP = 1L << 30;

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final Epoch secondary;
    private final List<Integer> disks;
    private final String bitmap;

    DiskComparison(
            QemuSettings settings,
            Manifest manifest,
            PairQmp qmp,
            Epoch secondary,
            List<Integer> disks) {
        this.settings = settings;
        this.manifest = manifest;
        this.qmp = qmp;
        this.secondary = secondary;
        this.disks = disks;
        this.bitmap = PairCommand.differs(secondary);
    }

    /**
     * False: all has to be copied. Otherwise {@link PairCommand#differs} of each leg says what, and
     * notes what is written from here on.
     */
    boolean run(PairAddress at, RaiseProgress told, Runnable checkAborted) {
        try {
            if (disks.isEmpty() || !disks.stream().allMatch(this::writesToOwnCopy)) {
                return false;
            }
            var sums = new PeerSums(settings, manifest, at);
            try {
                sums.ask();
            } catch (IOException e) {
                log.debug("{} has no existing disk copy to compare with", manifest.right(), e);
                return false;
            }
            disks.forEach(k -> qmp.addBitmap(leg(k), bitmap));
            // Copying what differs is the other half.
            sums.differences(told, 50, checkAborted)
                    .forEach((k, chunks) -> mark(k, leg(k), chunks, checkAborted));
            log.info("{} has compared its disks with those on {}", manifest.right(), at.host());
            return true;
        } catch (IOException | RuntimeException e) {
            checkAborted.run();
            log.warn(
                    "{}: disk comparison failed; falling back to a full sync", manifest.right(), e);
            return false;
        }
    }

    /** Only if the guest writes to this server's own copy do file and bitmap hold everything. */
    private boolean writesToOwnCopy(int k) {
        return manifest.spec().disks().get(k).kind() == DiskKind.MIRRORED
                && qmp.nodes().getOrDefault(QemuCommand.vd(k), Map.of()).containsValue(leg(k));
    }

    private String leg(int k) {
        return QemuCommand.leg(k, manifest.right().epoch());
    }

    /**
     * Sets bits in a node's {@link PairCommand#differs}. QMP cannot, but writes to a null disk can.
     */
    void mark(int k, String node, ChunkSet chunks, Runnable checkAborted) {
        var scratch = PairCommand.scratch(k, secondary);
        qmp.run(
                "blockdev-add",
                QmpClient.arguments()
                        .put("driver", "null-co")
                        .put("node-name", scratch)
                        .put("size", qmp.size(node)));
        try {
            qmp.addBitmap(scratch, bitmap);
            long bytes = 0;
            for (var range : chunks.ranges(MOST_RANGES)) {
                for (long done = 0; done < range.length(); done += LARGEST_STEP) {
                    checkAborted.run();
                    write(
                            scratch,
                            range.from() + done,
                            Math.min(LARGEST_STEP, range.length() - done));
                }
                bytes += range.length();
            }
            // QEMU tells its own log alone what becomes of such a write.
            long marked = qmp.dirtyBytes(scratch).getOrDefault(bitmap, 0L);
            if (marked < bytes) {
                throw new HypervisorException(
                        "QEMU marked only %d of %d bytes as dirty".formatted(marked, bytes), true);
            }
            qmp.mergeBitmaps(scratch, List.of(bitmap), node, bitmap);
        } finally {
            qmp.deleteNodes(List.of(scratch));
        }
    }

    private void write(String node, long from, long length) {
        qmp.run(
                "human-monitor-command",
                QmpClient.arguments()
                        .put(
                                "command-line",
                                "qemu-io %s \"write -q -z %d %d\"".formatted(node, from, length)));
    }
}
