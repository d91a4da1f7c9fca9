package dev.belay.qemu.pair;

import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.os.Tool;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegSums;
import dev.belay.qemu.disk.LegSums.Range;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.pair.SumsFile.Answer;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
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
    private static final Duration TOOL_LIMIT = Duration.ofSeconds(10);
    private static final long POLL_MILLIS = 200;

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
            long question = UUID.randomUUID().getMostSignificantBits() | 1;
            for (var k : disks) {
                if (!ask(at, k, question) || !isAsLarge(at, k)) {
                    log.debug("{} has no existing disk copy to compare with", manifest.right());
                    return false;
                }
            }
            compare(at, question, told, checkAborted);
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

    private void compare(PairAddress at, long question, RaiseProgress told, Runnable checkAborted)
            throws IOException {
        disks.forEach(k -> qmp.addBitmap(leg(k), bitmap));
        var files = new DiskFiles(settings);
        var own = new ArrayList<LegSums>();
        for (var k : disks) {
            var disk = manifest.spec().disks().get(k);
            own.add(
                    LegSums.of(
                            files.file(manifest.right().vm(), disk, manifest.right().epoch()),
                            question,
                            (done, total) -> {
                                checkAborted.run();
                                told.at(percent(own.size(), done, total));
                                told.expect(done, total - done);
                            }));
        }
        for (int i = 0; i < disks.size(); i++) {
            int k = disks.get(i);
            var sums = own.get(i);
            var other = answer(at, k, question, sums.size(), told, checkAborted);
            note(k, sums.size(), sums.differing(other, MOST_RANGES), checkAborted);
        }
    }

    /** What differs has to be copied after that. */
    private int percent(int before, long done, long total) {
        return (int) (50 * (before + (double) done / total) / disks.size());
    }

    // --- The other server's ----------------------------------------------------------------------

    /** False: it has none, or does not know of this. */
    private boolean ask(PairAddress at, int k, long question) throws IOException {
        var file = Files.createTempFile(folder(), "question", "");
        try {
            Files.write(file, SumsFile.question(question));
            return img("convert", "-n", "-f", "raw", "-O", "raw", file.toString(), sums(at, k))
                    .ok();
        } finally {
            Files.deleteIfExists(file);
        }
    }

    /** Whoever copies finds the same, and says what to do about it. */
    private boolean isAsLarge(PairAddress at, int k) throws IOException {
        return Answer.in(read(at, k, SumsFile.HEAD)).diskSize() == qmp.size(QemuCommand.vd(k));
    }

    private Path folder() {
        return ReplicaFiles.of(settings.runDir(), manifest.right().vm(), manifest.right().epoch())
                .dir();
    }

    private Tool.Result img(String... words) {
        var command = new ArrayList<>(List.of(settings.img().toString()));
        command.addAll(List.of(words));
        return Tool.run(TOOL_LIMIT, command);
    }

    private static String sums(PairAddress at, int k) {
        var name = PairCommand.sums(k);
        var raw = QmpClient.arguments().put("driver", "raw");
        raw.set("file", QemuCommand.nbd(name, at.host(), at.disks(), name));
        return "json:" + raw;
    }

    private LegSums answer(
            PairAddress at,
            int k,
            long question,
            long size,
            RaiseProgress told,
            Runnable checkAborted)
            throws IOException {
        told.beginAnew();
        while (true) {
            checkAborted.run();
            var answer = Answer.in(read(at, k, SumsFile.HEAD));
            if (answer.question() == question) {
                return Answer.sums(read(at, k, SumsFile.blocks(size)), question, size);
            }
            told.expect(answer.done(), answer.total() - answer.done());
            Waiting.millis(POLL_MILLIS);
        }
    }

    private byte[] read(PairAddress at, int k, int blocks) throws IOException {
        var file = Files.createTempFile(folder(), "answer", "");
        try {
            var copied =
                    img(
                            "dd",
                            "-f",
                            "raw",
                            "-O",
                            "raw",
                            "bs=" + SumsFile.BLOCK,
                            "count=" + blocks,
                            "if=" + sums(at, k),
                            "of=" + file);
            if (!copied.ok()) {
                throw new IOException(copied.complaint());
            }
            return Files.readAllBytes(file);
        } finally {
            Files.deleteIfExists(file);
        }
    }

    // --- The bitmap ------------------------------------------------------------------------------

    /** QMP sets no bits; writes do, and to a disk that is none they do nothing else. */
    private void note(int k, long size, List<Range> ranges, Runnable checkAborted) {
        var scratch = PairCommand.scratch(k, secondary);
        qmp.run(
                "blockdev-add",
                QmpClient.arguments()
                        .put("driver", "null-co")
                        .put("node-name", scratch)
                        .put("size", size));
        try {
            qmp.addBitmap(scratch, bitmap);
            long bytes = 0;
            for (var range : ranges) {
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
            if (qmp.noted(scratch, bitmap) < bytes) {
                throw new HypervisorException(
                        "QEMU marked only %d of %d bytes as dirty"
                                .formatted(qmp.noted(scratch, bitmap), bytes),
                        true);
            }
            qmp.mergeBitmap(scratch, leg(k), bitmap);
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
