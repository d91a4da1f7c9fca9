package dev.belay.qemu.pair;

import dev.belay.decision.CopyStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import java.util.List;

/**
 * The steps to a mirror, at the primary; the guest is never paused. {@link ColoPrimary#leave}
 * undoes whatever was done. Blocks.
 *
 * <p>The copying goes on below until the guest's writes reach both by the quorum: for a moment the
 * mirror gets each of them twice, and never not at all.
 */
public final class MirrorRaise {
    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairHalf half;
    private final PairQmp qmp;
    private final PairAddress at;
    private final Epoch mirror;
    private final List<Integer> disks;
    private final Runnable checkAborted;
    private final RaiseNews news;
    private final DiskCopies copies;

    public MirrorRaise(
            QemuSettings settings,
            Replica replica,
            PairHalf half,
            Runnable checkAborted,
            RaiseNews news) {
        this.settings = settings;
        this.manifest = replica.manifest();
        this.half = half;
        this.qmp = half.qmp();
        this.at = half.state().at();
        this.mirror = half.state().partner().epoch();
        this.disks = manifest.spec().mirroredDisks();
        this.checkAborted = checkAborted;
        this.news = news;
        this.copies =
                new DiskCopies(
                        settings,
                        manifest,
                        qmp,
                        mirror,
                        disks,
                        k -> PairCommand.filling(k, mirror),
                        (k, node) -> PairCommand.mirrorNode(node, manifest, k, mirror, at));
    }

    public List<Timing> run() {
        var laps = new Laps();
        var told = new RaiseProgress(CopyStage.MIRROR, settings.pairs().stall(), news, 0);
        copies.begin(at, told, checkAborted);
        laps.lap(copies.await(told, checkAborted));
        half.events().joining();
        checkAborted.run();
        for (var k : disks) {
            qmp.run(
                    "blockdev-add",
                    PairCommand.mirrorNode(PairCommand.remote(k, mirror), manifest, k, mirror, at));
            qmp.run(
                    "blockdev-add",
                    PairCommand.quorumNode(k, mirror, PairCommand.remote(k, mirror)));
            qmp.all(RollingBitmaps.create(PairCommand.quorum(k, mirror)));
        }
        copies.forgetBitmaps();
        disks.forEach(k -> qmp.reopen(k, PairCommand.quorum(k, mirror)));
        copies.finish();
        qmp.deleteNodes(disks.stream().map(k -> PairCommand.filling(k, mirror)).toList());
        var status = qmp.status();
        if (!status.equals("running")) {
            throw new HypervisorException(
                    "the guest is not running; QEMU reports '" + status + "'", true);
        }
        laps.lap("started synchronous replication");
        return laps.all();
    }
}
