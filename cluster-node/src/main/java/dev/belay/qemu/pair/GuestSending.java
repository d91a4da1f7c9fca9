package dev.belay.qemu.pair;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.HypervisorException;
import java.util.List;

/**
 * A guest that runs over another server's disks follows them there: only its memory is sent. Once
 * QEMU calls that complete it never goes on here, whatever went wrong besides: over there it may.
 * Blocks.
 */
public final class GuestSending {
    private final QemuSettings settings;
    private final PairHalf half;
    private final PairQmp qmp;
    private final PairAddress at;
    private final Runnable checkAborted;
    private final RaiseNews news;

    public GuestSending(
            QemuSettings settings,
            PairHalf half,
            PairAddress at,
            Runnable checkAborted,
            RaiseNews news) {
        this.settings = settings;
        this.half = half;
        this.qmp = half.qmp();
        this.at = at;
        this.checkAborted = checkAborted;
        this.news = news;
    }

    /** When it fails, the guest runs on here. */
    public List<Timing> run() {
        if (isSent(qmp)) {
            return List.of();
        }
        var to = new PairState(PairState.Stage.BORROWING, half.state().partner(), at);
        try {
            return new MigrationSource(
                            settings, half.replica(), qmp, to, checkAborted, half::checkAsked, news)
                    .run();
        } catch (RuntimeException e) {
            MigrationEnd.settle(qmp);
            if (isSent(qmp)) {
                return List.of();
            }
            runOn();
            throw new HypervisorException(
                    half.replica().right()
                            + " could not be migrated to its mirror "
                            + half.state().partner()
                            + ": "
                            + e.getMessage()
                            + ". The VM keeps running, and Belay will retry.",
                    true);
        }
    }

    /** What QEMU says of its last migration may be of an earlier one. */
    private static boolean isSent(PairQmp qmp) {
        return qmp.status().equals("postmigrate");
    }

    private void runOn() {
        if (half.replica().manifest().spec().adopted().isPresent()) {
            new ResumeGuard(qmp).removeFromSource();
        }
        qmp.capabilities(false, "return-path", "pause-before-switchover", "auto-converge");
        if (!qmp.status().equals("running")) {
            qmp.tried("cont", QmpClient.arguments(), PairQmp.LIMIT);
        }
    }

    /** Lets a guest go on that stands still for want of its disks, unless it was sent. */
    static void resume(PairHalf half) {
        if (isSent(half.qmp())) {
            throw new HypervisorException(
                    half.replica().right()
                            + " has already been migrated to "
                            + half.state().partner()
                            + ".",
                    true);
        }
        if (!half.qmp().status().equals("running")) {
            half.qmp().tried("cont", QmpClient.arguments(), PairQmp.LIMIT);
        }
    }
}
