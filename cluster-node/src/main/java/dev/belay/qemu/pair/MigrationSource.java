package dev.belay.qemu.pair;

import dev.belay.decision.CopyStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import java.util.List;

/**
 * The steps by which a running VM gets to another server, at the first one. At the end of them its
 * guest is paused on both; {@link ColoPrimary#leave} has it run on here, from any of them. Blocks.
 */
public final class MigrationSource {
    /** The other server cannot reach these, or not while they are used here. */
    private final List<Integer> copied;

    /** Its guest must not be paused for somebody who cannot say who goes on. */
    private final Runnable checkAsked;

    private final QemuSettings settings;
    private final PairQmp qmp;
    private final PairState state;
    private final Runnable checkAborted;
    private final RaiseNews news;
    private final long memoryBytes;
    private final DiskCopies copies;
    private final FlashWatch flash;
    private final boolean isAdopted;

    public MigrationSource(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            PairState state,
            Runnable checkAborted,
            Runnable checkAsked,
            RaiseNews news) {
        this.checkAsked = checkAsked;
        this.settings = settings;
        this.qmp = qmp;
        this.state = state;
        this.checkAborted = checkAborted;
        this.news = news;
        var manifest = replica.manifest();
        this.memoryBytes = manifest.spec().memoryMiB() * QemuImg.MIB;
        this.isAdopted = manifest.spec().adopted().isPresent();
        this.flash = new FlashWatch(qmp, manifest.spec());
        var target = state.partner().epoch();
        // What it borrows is there already.
        copied =
                state.stage() == PairState.Stage.BORROWING
                        ? List.of()
                        : DiskFiles.copied(manifest.spec());
        copies =
                new DiskCopies(
                        settings,
                        manifest,
                        qmp,
                        target,
                        copied,
                        k -> PairCommand.remote(k, target),
                        (k, node) -> PairCommand.mirrorNode(node, manifest, k, target, state.at()));
    }

    public List<Timing> run() {
        var laps = new Laps();
        if (!copied.isEmpty()) {
            var told = told(0, 50);
            copies.begin(state.at(), told, checkAborted);
            laps.lap(copies.await(told, checkAborted));
        }
        if (isAdopted) {
            new ResumeGuard(qmp).add();
        }
        flash.begin();
        // Else a guest that writes faster than its memory is sent would never leave.
        var memory = new MemoryCopy(qmp, state.at(), "auto-converge");
        memory.run(
                QmpClient.arguments(),
                copied.isEmpty() ? told(0, 100) : told(50, 100),
                this::check);
        laps.lap("copied the memory");
        flash.refuseIfWritten();
        checkAsked.run();
        copies.finish();
        if (!memory.finish("completed", settings.pairs().join(), checkAborted)) {
            throw new HypervisorException(
                    "the transfer to the other server did not finish within "
                            + settings.pairs().join().toMillis()
                            + " ms; QEMU reports '"
                            + qmp.migration()
                            + "'",
                    true);
        }
        laps.lap("paused the guest and sent the remaining state");
        return laps.all();
    }

    private void check() {
        checkAborted.run();
        copies.check();
    }

    /** Progress of a part that goes from one percentage to the other. */
    private RaiseProgress told(int from, int to) {
        return new RaiseProgress(
                CopyStage.MIGRATION,
                settings.pairs().stall(),
                news.to((stage, percent) -> news.at(stage, from + percent * (to - from) / 100)),
                to < 100 ? memoryBytes : 0);
    }
}
