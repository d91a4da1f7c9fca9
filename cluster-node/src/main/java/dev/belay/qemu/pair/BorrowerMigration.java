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
public final class BorrowerMigration {
    private final QemuSettings settings;
    private final PairMember member;
    private final PairQmp qmp;
    private final PairAddress targetAddress;
    private final Runnable checkAborted;
    private final SyncContext context;

    public BorrowerMigration(
            QemuSettings settings,
            PairMember member,
            PairAddress targetAddress,
            Runnable checkAborted,
            SyncContext context) {
        this.settings = settings;
        this.member = member;
        this.qmp = member.qmp();
        this.targetAddress = targetAddress;
        this.checkAborted = checkAborted;
        this.context = context;
    }

    /** When it fails, the guest runs on here. */
    public List<Timing> run() {
        if (isMigrated(qmp)) {
            return List.of();
        }
        var targetState = new PairState(PairState.Stage.BORROWING, member.state().peer(), targetAddress);
        try {
            return new MigrationSource(
                            settings, member.replica(), qmp, targetState, checkAborted, member::checkCoordinatorContact, context)
                    .run();
        } catch (RuntimeException e) {
            MigrationCanceler.cancelAndWait(qmp);
            if (isMigrated(qmp)) {
                return List.of();
            }
            resumeAfterFailure();
            throw new HypervisorException(
                    member.replica().runRight()
                            + " could not be migrated to its mirror "
                            + member.state().peer()
                            + ": "
                            + e.getMessage()
                            + ". The VM keeps running, and Belay will retry.",
                    true);
        }
    }

    /** What QEMU says of its last migration may be of an earlier one. */
    private static boolean isMigrated(PairQmp qmp) {
        return qmp.status().equals("postmigrate");
    }

    private void resumeAfterFailure() {
        if (member.replica().manifest().spec().adopted().isPresent()) {
            new ResumeGuard(qmp).removeFromSource();
        }
        qmp.setMigrationCapabilities(false, "return-path", "pause-before-switchover", "auto-converge");
        if (!qmp.status().equals("running")) {
            qmp.tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
        }
    }

    /** Lets a guest go on that stands still for want of its disks, unless it was sent. */
    static void resume(PairMember member) {
        if (isMigrated(member.qmp())) {
            throw new HypervisorException(
                    member.replica().runRight()
                            + " has already been migrated to "
                            + member.state().peer()
                            + ".",
                    true);
        }
        if (!member.qmp().status().equals("running")) {
            member.qmp().tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
        }
    }
}
