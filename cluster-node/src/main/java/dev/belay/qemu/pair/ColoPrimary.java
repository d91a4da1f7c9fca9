package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.Epoch;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.qemu.replica.TpmSaver;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A primary's way out of its pair, or from its mirror, from wherever it is. Blocks. */
public final class ColoPrimary {
    private static final Duration SETTLE_LIMIT = Duration.ofSeconds(15);
    private static final Duration RUN_LIMIT = Duration.ofSeconds(15);
    private static final Duration BY_ITSELF = Duration.ofMillis(300);

    /** Where QEMU leaves a guest that it does not resume by itself. */
    private static final Set<String> PAUSED = Set.of("io-error", "paused", "postmigrate");

    private final PairQmp qmp;
    private final Epoch own;
    private final Epoch secondary;
    private final String missed;
    private final int nics;
    private final int disks;
    private final ReplicaFiles files;
    private final TpmSaver tpm;
    private final boolean isAdopted;

    public ColoPrimary(Replica replica, PairQmp qmp, PairState state) {
        this.qmp = qmp;
        this.own = replica.right().epoch();
        this.secondary = state.partner().epoch();
        this.missed = PairCommand.missed(secondary);
        this.nics = replica.manifest().spec().nics().size();
        this.disks = replica.manifest().spec().disks().size();
        this.files = replica.files();
        this.tpm = replica.tpm();
        this.isAdopted = replica.manifest().spec().adopted().isPresent();
    }

    /**
     * Makes it an ordinary running replica, from any step of a raise or from lockstep. May be
     * repeated after any failure in between.
     *
     * @param openOutput before the packets that were held for the secondary are let go
     */
    public void leave(Laps laps, Waiting.Step openOutput) throws IOException {
        // Else QEMU's main loop may wait for a secondary that hangs, and answer nothing.
        qmp.yank(this::leadsToSecondary);
        var migration = MigrationEnd.settle(qmp);
        if (isAdopted) {
            new ResumeGuard(qmp).removeFromSource();
        }
        dropMirrors();
        Waiting.both(
                () -> {
                    for (var k = 0; k < disks; k++) {
                        leaveQuorum(k);
                    }
                },
                openOutput);
        laps.lap("detached the other server's disks");
        for (var nic = 0; nic < nics; nic++) {
            qmp.removeObjects(PairCommand.primaryObjects(nic));
        }
        if (migration.equals("colo")) {
            qmp.tried("x-colo-lost-heartbeat", QmpClient.arguments(), PairQmp.LIMIT);
        }
        for (var nic = 0; nic < nics; nic++) {
            qmp.removeChardevs(PairCommand.primaryChardevs(nic));
        }
        removeSockets();
        awaitRunning();
        laps.lap("resumed the guest without lockstep");
        for (var k = 0; k < disks; k++) {
            qmp.deleteNodes(PairCommand.primaryNodes(k, secondary));
            // Of a copy that broke off; the next one compares anew.
            qmp.tried(
                    "block-dirty-bitmap-remove",
                    PairQmp.bitmap(QemuCommand.leg(k, own), PairCommand.differs(secondary)),
                    PairQmp.LIMIT);
        }
        qmp.capabilities(
                false, "x-colo", "return-path", "pause-before-switchover", "auto-converge");
    }

    private boolean leadsToSecondary(JsonNode instance) {
        return instance.path("type").asText().equals("migration")
                || PairCommand.leadsToDisks(instance.path("node-name").asText(), secondary)
                || instance.path("id").asText().matches("(mirror0|compare1)-\\d+");
    }

    /**
     * With the guest paused, which ends what it writes: a mirror that ends while a write still
     * waits for it corrupts QEMU's memory (11.1: the write settles in the job's freed bitmap).
     */
    private void dropMirrors() {
        var jobs = qmp.jobs().keySet();
        var copies =
                IntStream.range(0, disks)
                        .boxed()
                        .flatMap(k ->
                                Stream.of(
                                        PairCommand.refillJob(k, secondary),
                                        PairCommand.mirrorJob(k, secondary)))
                        .filter(jobs::contains)
                        .toList();
        if (!copies.isEmpty()) {
            qmp.run("stop");
            tpm.pauseDuring(() -> copies.forEach(this::drop));
        }
    }

    private void drop(String job) {
        qmp.tried(
                "block-job-cancel",
                QmpClient.arguments().put("device", job).put("force", true),
                PairQmp.LIMIT);
        dismiss(job);
    }

    private void dismiss(String id) {
        Waiting.until(
                SETTLE_LIMIT,
                () -> {
                    var job = qmp.jobs().get(id);
                    return job == null || job.path("status").asText().equals("concluded");
                });
        qmp.tried("job-dismiss", QmpClient.arguments().put("id", id), PairQmp.LIMIT);
    }

    private void leaveQuorum(int k) {
        var nodes = qmp.nodes();
        var leg = QemuCommand.leg(k, own);

        var quorum = PairCommand.quorum(k, secondary);
        var recent = RollingBitmaps.complete(qmp, quorum);
        boolean noted = !recent.isEmpty();
        if (nodes.getOrDefault(QemuCommand.vd(k), Map.of()).containsValue(quorum)) {
            QuorumGap.fill(
                    qmp,
                    k,
                    secondary,
                    nodes,
                    node ->
                            node.equals(PairCommand.replication(k, secondary))
                                    || node.equals(PairCommand.remote(k, secondary)));
            // No write is acknowledged between here and the change to the leg.
            if (noted) {
                qmp.addBitmap(leg, missed);
                qmp.mergeBitmaps(quorum, recent, leg, missed);
            }
            qmp.reopen(k, leg);
        }
        if (noted && qmp.bitmaps(leg).contains(missed)) {
            // What was refused meanwhile is on this disk, and may never be written again.
            qmp.mergeBitmaps(quorum, recent, leg, missed);
        }
    }

    private void removeSockets() throws IOException {
        for (var nic = 0; nic < nics; nic++) {
            Files.deleteIfExists(files.filter("cmp" + nic));
            Files.deleteIfExists(files.filter("out" + nic));
        }
    }

    /** QEMU resumes the guest by itself, unless a write had failed meanwhile. */
    private void awaitRunning() {
        var since = TimeMark.now();
        var runs =
                Waiting.until(
                        RUN_LIMIT,
                        () -> {
                            var status = qmp.status();
                            var waited = since.isOlderThan(BY_ITSELF);
                            if (PAUSED.contains(status) || (waited && !runs(status))) {
                                qmp.tried("cont", QmpClient.arguments(), PairQmp.LIMIT);
                            }
                            return runs(status);
                        });
        if (!runs) {
            throw new HypervisorException(
                    "the guest did not resume; QEMU reports '" + qmp.status() + "'", true);
        }
    }

    /** A panic or the guest's own end is told elsewhere, and nothing to wait for. */
    private static boolean runs(String status) {
        return Set.of("running", "guest-panicked", "shutdown").contains(status);
    }
}
