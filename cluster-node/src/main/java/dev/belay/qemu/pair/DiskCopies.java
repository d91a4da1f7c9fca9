package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.pair.PairQmp.Command;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Copies of a running primary's disks to the other server, while the guest goes on writing. Blocks.
 */
final class DiskCopies {
    private static final long POLL_MILLIS = 30;
    private static final Duration END_LIMIT = Duration.ofSeconds(10);

    /** How the other server's disk is reached. */
    interface Target {
        ObjectNode node(int k, String name);
    }

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final Epoch secondary;
    private final List<Integer> disks;
    private final IntFunction<String> name;
    private final Target target;
    private final DiskComparison comparison;

    /** The bitmap of each leg that says what has to be copied; empty: all. */
    private Optional<String> noted = Optional.empty();

    private boolean isCompared;

    /** By their legs, as {@link #begin} left them: nobody else adds any. */
    private final Map<String, List<String>> bitmaps = new HashMap<>();

    /** The data of each disk that is copied whole, by the disk's number. */
    private final Map<Integer, DiskData> data = new HashMap<>();

    /**
     * The disks of which what has changed is being copied: until that is over it must be there to
     * say so.
     */
    private List<Integer> refilling = List.of();

    /**
     * @param disks by their numbers in the spec
     * @param name of the node on which the copying goes on until {@link #finish}, and which stays
     */
    DiskCopies(
            QemuSettings settings,
            Manifest manifest,
            PairQmp qmp,
            Epoch secondary,
            List<Integer> disks,
            IntFunction<String> name,
            Target target) {
        this.settings = settings;
        this.manifest = manifest;
        this.qmp = qmp;
        this.secondary = secondary;
        this.disks = disks;
        this.name = name;
        this.target = target;
        this.comparison = new DiskComparison(settings, manifest, qmp, secondary, disks);
    }

    /**
     * Each disk's own second node and its target are there, and the copying goes on.
     *
     * @param at where the other server's disks are, and what is known of them
     */
    void begin(PairAddress at, RaiseProgress told, Runnable checkAborted) {
        Reach.check(at);
        // Copying parts of a disk rests on blocks that are kept meanwhile.
        // Before 10.1, a failure to keep one fails the guest's write.
        boolean mayCopyParts = qmp.isAtLeast(10, 1) && KeptBlocks.canTell(qmp);
        var files =
                ReplicaFiles.of(settings.runDir(), manifest.right().vm(), manifest.right().epoch());
        noted =
                at.base()
                        .filter(base -> mayCopyParts && isOnAll(PairCommand.missed(base)))
                        .filter(base ->
                                disks.isEmpty() || new FlushCounter(files, base).isCurrent(at))
                        .map(PairCommand::missed);
        long toRead = legs().mapToLong(this::bytesToRead).sum();
        if (BulkQueue.isLarge(toRead, BulkQueue.Urgency.RESYNC)) {
            new PeerSums(settings, manifest, at).awaitAdmission(told, checkAborted);
            told.awaitAdmission(checkAborted);
            Reach.check(at);
        }
        if (noted.isEmpty() && mayCopyParts) {
            isCompared = comparison.run(at, told, checkAborted);
            noted = isCompared ? Optional.of(PairCommand.differs(secondary)) : Optional.empty();
            // That may have taken long.
            Reach.check(at);
        }
        legs().forEach(leg -> bitmaps.put(leg, qmp.bitmaps(leg)));
        // QEMU does not repeat a write to UEFI's flash that failed, so a bitmap may have missed it.
        // The TPM's disk is also written while the guest is paused. Both are tiny.
        refilling =
                disks.stream()
                        .filter(k ->
                                noted.isPresent() && !manifest.spec().disks().get(k).isInternal())
                        .toList();
        for (var k : disks) {
            checkAborted.run();
            if (at.purpose() != PairPurpose.MIGRATION) {
                qmp.run("blockdev-add", PairCommand.ownNode(settings, manifest, k, secondary));
            }
            qmp.run("blockdev-add", target.node(k, name.apply(k)));
            var here = qmp.size(QemuCommand.vd(k));
            var there = qmp.size(name.apply(k));
            if (here != there) {
                throw new HypervisorException(
                        "disk '%s' is %d MiB on this server but %d MiB on the other. If it was resized manually, update sizeMiB with 'belay vm change'; otherwise its image differs between the servers"
                                .formatted(
                                        manifest.spec().disks().get(k).name(),
                                        here / QemuImg.MIB,
                                        there / QemuImg.MIB),
                        false);
            }
            var disk = manifest.spec().disks().get(k);
            // An ephemeral disk's file has other places than the disk.
            if (!refilling.contains(k) && disk.kind() == DiskKind.MIRRORED) {
                data.put(
                        k,
                        DiskData.of(
                                new DiskFiles(settings)
                                        .file(
                                                manifest.spec().name(),
                                                disk,
                                                manifest.right().epoch()),
                                checkAborted));
            }
            mirror(k);
            noted.filter(_ -> refilling.contains(k)).ifPresent(bitmap -> refill(k, bitmap));
        }
    }

    private long bytesToRead(String leg) {
        return noted.map(bitmap -> qmp.dirtyBytes(leg).getOrDefault(bitmap, 0L))
                .orElseGet(() -> qmp.size(leg));
    }

    private Stream<String> legs() {
        return disks.stream().map(k -> QemuCommand.leg(k, manifest.right().epoch()));
    }

    private boolean isOnAll(String bitmap) {
        return legs().allMatch(leg -> qmp.bitmaps(leg).contains(bitmap));
    }

    /**
     * Every write waits for the copy, or a guest that writes much would never be copied. A failed
     * one stays, see {@link ColoPrimary}.
     */
    private void mirror(int k) {
        qmp.run(
                "blockdev-mirror",
                QmpClient.arguments()
                        .put("job-id", PairCommand.mirrorJob(k, secondary))
                        .put("device", QemuCommand.vd(k))
                        .put("target", name.apply(k))
                        .put("sync", refilling.contains(k) ? "none" : "full")
                        .put("copy-mode", "write-blocking")
                        .put("on-source-error", "stop")
                        .put("on-target-error", "stop")
                        .put("auto-dismiss", false));
    }

    /**
     * Below the mirror, so that what is written meanwhile comes later there, too. The bitmap stays
     * as it is, and grows: if this breaks off, nothing that it noted is forgotten.
     */
    private void refill(int k, String bitmap) {
        qmp.run("blockdev-add", target.node(k, PairCommand.changed(k, secondary)));
        qmp.run(
                "blockdev-backup",
                QmpClient.arguments()
                        .put("job-id", PairCommand.refillJob(k, secondary))
                        .put("device", QemuCommand.leg(k, manifest.right().epoch()))
                        .put("target", PairCommand.changed(k, secondary))
                        .put("sync", "bitmap")
                        .put("bitmap", bitmap)
                        .put("bitmap-mode", "never")
                        .put("on-target-error", "report")
                        // Else a target that fails would fail what the guest writes.
                        .put("on-cbw-error", "break-snapshot")
                        .put("filter-node-name", PairCommand.kept(k, secondary))
                        // It stands until it is known whether the copy is whole.
                        .put("auto-finalize", false)
                        .put("auto-dismiss", false));
    }

    /**
     * From now on every write reaches both, and what was there before has.
     *
     * @return what was done, in words
     */
    String await(RaiseProgress told, Runnable checkAborted) {
        told.at(0);
        told.beginAnew();
        var probe = new PeerProbe(() -> target.node(disks.getFirst(), "probe"));
        while (true) {
            checkAborted.run();
            var copied = check();
            if (copied.ready) {
                endRefills();
                // The mirror has to have lived as long as that.
                check();
                told.at(100);
                return amount(copied);
            }
            told.at(isCompared ? 50 + copied.percent() / 2 : copied.percent());
            if (copied.isMapping && probe.hasResponded()) {
                told.beginAnew();
            }
            told.expect(copied.place, copied.done, copied.total - copied.done);
            Waiting.millis(POLL_MILLIS);
        }
    }

    /**
     * How far the copies are.
     *
     * @param place bytes from the beginning of each disk, holes too
     * @param isMapping whether a job is still searching for holes, which shows no progress
     */
    record Copied(long place, long done, long total, boolean ready, boolean isMapping) {
        int percent() {
            return RaiseProgress.percent(done, total);
        }
    }

    private String amount(Copied copied) {
        if (noted.isEmpty()) {
            return "copied the disks";
        }
        return (isCompared
                        ? "compared the disks and copied the %d KiB that differed"
                        : "copied the %d KiB that had changed on disk")
                .formatted(copied.done / 1024);
    }

    /** Fails when any of the copies has broken off. */
    Copied check() {
        var jobs = qmp.jobs();
        var place = 0L;
        var done = 0L;
        var total = 0L;
        var ready = 0;
        var isMapping = false;
        for (var k : disks) {
            var mirror = going(jobs.get(PairCommand.mirrorJob(k, secondary)), k);
            boolean refills = refilling.contains(k);
            var job = refills ? unbroken(jobs.get(PairCommand.refillJob(k, secondary)), k) : mirror;
            long offset = job.path("offset").asLong();
            var whole = data.get(k);
            place += offset;
            isMapping |=
                    !refills
                            && job.path("len").asLong() == 0
                            && job.path("status").asText().equals("running");
            done += whole == null ? offset : whole.before(offset);
            total += whole == null ? job.path("len").asLong() : whole.total();
            var copied = !refills || job.path("status").asText().equals("pending");
            ready += copied && mirror.path("status").asText().equals("ready") ? 1 : 0;
        }
        return new Copied(place, done, total, ready == disks.size(), isMapping);
    }

    private void endRefills() {
        var refilled = refilling;
        if (refilled.isEmpty()) {
            return;
        }
        for (var k : refilled) {
            if (!new KeptBlocks(qmp, PairCommand.kept(k, secondary)).areWhole()) {
                throw brokeOff(
                        k, "the other server failed to store a block that had to be preserved");
            }
            qmp.run("job-finalize", refill(k));
        }
        var ended =
                Waiting.until(
                        END_LIMIT,
                        () -> {
                            var jobs = qmp.jobs();
                            return refilled.stream().allMatch(k -> isRefilled(jobs, k));
                        });
        if (!ended) {
            throw brokeOff(refilled.getFirst(), "timed out waiting for the job to finish");
        }
        refilling = List.of();
        for (var k : refilled) {
            qmp.run("job-dismiss", refill(k));
            qmp.deleteNodes(List.of(PairCommand.changed(k, secondary)));
        }
    }

    private ObjectNode refill(int k) {
        return QmpClient.arguments().put("id", PairCommand.refillJob(k, secondary));
    }

    private boolean isRefilled(Map<String, JsonNode> jobs, int k) {
        return isConcluded(unbroken(jobs.get(PairCommand.refillJob(k, secondary)), k));
    }

    private static JsonNode going(@Nullable JsonNode job, int k) {
        var known = unbroken(job, k);
        if (isConcluded(known)) {
            throw brokeOff(k, "no reason given");
        }
        return known;
    }

    /** It may have ended as it should. */
    private static JsonNode unbroken(@Nullable JsonNode job, int k) {
        var error = error(job);
        if (job == null || !error.isEmpty()) {
            throw brokeOff(k, error);
        }
        return job;
    }

    /** Empty when there was none so far. */
    private static String error(@Nullable JsonNode job) {
        if (job == null) {
            return "the block job no longer exists";
        }
        return switch (job.path("io-status").asText()) {
            case "failed" -> "read error on this server or write error on the other";
            case "nospace" -> "the other server is out of disk space";
            default -> job.path("error").asText("");
        };
    }

    private static HypervisorException brokeOff(int k, String why) {
        return new HypervisorException("the sync of disk " + k + " failed: " + why, true);
    }

    private static boolean isConcluded(JsonNode job) {
        return job.path("status").asText().equals("concluded");
    }

    /**
     * Before the guest writes by the quorum: what it writes there no bitmap sees, so that one that
     * was left would lack it.
     */
    void forgetBitmaps() {
        qmp.all(
                bitmaps.entrySet().stream()
                        .flatMap(leg ->
                                leg.getValue().stream()
                                        .map(name -> PairQmp.bitmap(leg.getKey(), name)))
                        .map(bitmap -> new Command("block-dirty-bitmap-remove", bitmap)));
    }

    /** One that is ready and is cancelled ends when it has copied every byte. */
    void finish() {
        qmp.all(each("block-job-cancel", "device"));
        var jobs = new AtomicReference<Map<String, JsonNode>>(Map.of());
        var over =
                Waiting.until(
                        END_LIMIT,
                        () -> {
                            jobs.set(qmp.jobs());
                            return disks.stream().allMatch(k -> isOver(job(jobs.get(), k)));
                        });
        for (var k : disks) {
            var error = error(job(jobs.get(), k));
            if (!over || !error.isEmpty()) {
                throw new HypervisorException(
                        "the sync of disk " + k + " did not finish cleanly: " + error, true);
            }
        }
        qmp.all(each("job-dismiss", "id"));
    }

    private Stream<Command> each(String command, String key) {
        return disks.stream()
                .map(k ->
                        new Command(
                                command,
                                QmpClient.arguments()
                                        .put(key, PairCommand.mirrorJob(k, secondary))));
    }

    private @Nullable JsonNode job(Map<String, JsonNode> jobs, int k) {
        return jobs.get(PairCommand.mirrorJob(k, secondary));
    }

    private static boolean isOver(@Nullable JsonNode job) {
        return job == null || isConcluded(job) || !error(job).isEmpty();
    }
}
