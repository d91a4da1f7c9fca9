package dev.belay.qemu.pair;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.migration.MigrationCanceler;
import dev.belay.qemu.migration.MigrationSource;
import dev.belay.qemu.migration.ResumeGuard;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.replica.HypervisorException;
import java.util.List;

/**
 * Migrates a <em>disk borrower</em> to its mirror server. A disk borrower is a guest whose local
 * disks are outdated, so it uses the mirror's disks over the network. Only memory needs to be
 * transferred.
 *
 * <p>Once QEMU reports completion, the guest may be running on the mirror server. From then on,
 * this class never resumes the local guest, even after an error. All methods block.
 */
public final class DiskBorrowerMigration {
    private final QemuSettings settings;
    private final PairMember member;
    private final PairQmp qmp;
    private final PairAddress targetAddress;
    private final Runnable throwIfAborted;
    private final SyncContext context;

    public DiskBorrowerMigration(
            QemuSettings settings,
            PairMember member,
            PairAddress targetAddress,
            Runnable throwIfAborted,
            SyncContext context) {
        this.settings = settings;
        this.member = member;
        this.qmp = member.qmp();
        this.targetAddress = targetAddress;
        this.throwIfAborted = throwIfAborted;
        this.context = context;
    }

    /** Runs the migration. If it fails, the guest keeps running on this server. */
    public List<Timing> run() {
        if (isMigrated(qmp)) {
            return List.of();
        }
        var pairState =
                new PairState(PairState.Stage.BORROWING, member.state().peer(), targetAddress);
        try {
            return new MigrationSource(
                            settings,
                            member.replica(),
                            qmp,
                            pairState,
                            throwIfAborted,
                            member::requireRecentCoordinatorContact,
                            context)
                    .run();
        } catch (RuntimeException e) {
            member.awaitEndOfPause(throwIfAborted);
            if (!cancelAndResume(member)) {
                return List.of();
            }
            throw new HypervisorException(
                    member.replica().replicaId()
                            + " could not be migrated to its mirror "
                            + member.state().peer()
                            + ": "
                            + e.getMessage()
                            + ". The VM keeps running, and Belay will retry.",
                    true);
        }
    }

    /**
     * The migration status alone may refer to an earlier migration. The run state alone is not
     * enough either, because QEMU changes it only after it has reported completion.
     */
    static boolean isMigrated(PairQmp qmp) {
        return switch (qmp.runState()) {
            case "postmigrate" -> true;
            case "finish-migrate" -> qmp.migrationStatus().equals("completed");
            default -> false;
        };
    }

    /**
     * Cancels any migration and resumes the local guest. Returns false if the guest has already
     * migrated.
     */
    private static boolean cancelAndResume(PairMember member) {
        var qmp = member.qmp();
        MigrationCanceler.cancelAndWait(qmp);
        if (isMigrated(qmp)) {
            return false;
        }
        if (member.replica().spec().adopted().isPresent()) {
            new ResumeGuard(qmp).allowResumeOnMigrationSource();
        }
        qmp.setMigrationCapabilities(
                false, "return-path", "pause-before-switchover", "auto-converge");
        if (!qmp.runState().equals("running")) {
            qmp.tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
        }
        return true;
    }

    /**
     * Resumes a guest that was paused by a disk failure, or by a migration that an earlier node
     * process began. Does nothing if the guest has already migrated, which the sync reports.
     */
    static void resume(PairMember member) {
        var _ = cancelAndResume(member);
    }
}
