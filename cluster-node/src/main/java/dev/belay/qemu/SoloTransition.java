package dev.belay.qemu;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.migration.MigrationTarget;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.pair.PrimaryDetacher;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.qemu.replication.Takeover;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.List;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Dissolves a pair of replicas (a VM's processes on two servers), so that the local replica
 * continues alone ("goes solo"). The cluster has already chosen this replica as the winner and its
 * peer as the loser. If the winner is the primary, it stops replicating. If it is the secondary, it
 * takes over the guest.
 */
final class SoloTransition {
    private static final Logger log = LoggerFactory.getLogger(SoloTransition.class);

    private final QemuSettings settings;
    private final PacketFilter packetFilter;
    private final PairRegistry pairs;
    private final PairSyncManager syncManager;

    /** Returns the replica's lease deadline, and throws if the lease has expired. */
    private final ToLongFunction<ReplicaId> leaseDeadline;

    SoloTransition(
            QemuSettings settings,
            PacketFilter packetFilter,
            PairRegistry pairs,
            PairSyncManager syncManager,
            ToLongFunction<ReplicaId> leaseDeadline) {
        this.settings = settings;
        this.packetFilter = packetFilter;
        this.pairs = pairs;
        this.syncManager = syncManager;
        this.leaseDeadline = leaseDeadline;
    }

    List<Timing> goSolo(ReplicaId winner, ReplicaId loser) throws IOException {
        var member = pairs.find(winner).orElse(null);
        if (member == null || !member.state().involves(loser)) {
            // The pair has already been dissolved.
            return List.of();
        }
        var replica = member.replica();
        replica.watchdogs().extendDeadline(leaseDeadline.applyAsLong(winner));
        if (member.state().isSecondary()) {
            requireCanTakeOver(member);
        }
        member.beginLeavingPair();
        member.awaitQemuConnection();
        GuestPriority.boost(replica);
        try {
            return goSolo(member, loser);
        } finally {
            GuestPriority.reset(replica);
        }
    }

    private List<Timing> goSolo(PairMember member, ReplicaId loser) throws IOException {
        var replica = member.replica();
        var winner = replica.replicaId();
        var timer = new LapTimer();
        List<Timing> timings;
        if (member.state().isSecondary()
                && member.state().secondaryAddress().purpose() == PairPurpose.MIGRATION) {
            timings = migrationTarget(member).resumeGuest(() -> unblockNetworkOutput(replica));
            replica.setAwaitingMigration(false);
            replica.watchdogs().enablePausing(settings.sharedDiskPause());
        } else if (member.state().isSecondary()) {
            timings = member.takeover().finish(() -> unblockNetworkOutput(replica));
        } else {
            new PrimaryDetacher(replica, member.qmp(), member.state())
                    .detach(timer, () -> unblockNetworkOutput(replica));
            timings = timer.timings();
            if (member.state().isConverting()) {
                // The guest may just have arrived by a migration.
                Takeover.announceGuest(member.qmp(), replica.spec().nics().size());
            }
        }
        pairs.dissolve(member);
        new ReplicaAccess(settings, replica).revokePeerAccess();
        syncManager.discardSync(loser);
        log.info("{} is now running standalone: {}", winner, timings);
        return timings;
    }

    private MigrationTarget migrationTarget(PairMember member) {
        return new MigrationTarget(settings, member.replica(), member.qmp());
    }

    /**
     * Throws if the replica is only a disk mirror, or is a lockstep secondary that never reached
     * lockstep. A migration target always passes this check.
     */
    private static void requireCanTakeOver(PairMember member) {
        if (member.state().secondaryAddress().isMirror()) {
            throw new HypervisorException(
                    member.replica().replicaId()
                            + " is only a disk mirror and has no guest to resume.",
                    false);
        }
        if (!member.state().isLockstep()
                && member.state().secondaryAddress().purpose() == PairPurpose.LOCKSTEP
                && !member.qmp().migrationStatus().equals("colo")) {
            throw new HypervisorException(
                    member.replica().replicaId()
                            + " cannot take over: it was never in lockstep with "
                            + member.state().peer()
                            + ", so it has neither the VM's memory nor its disks. No action was taken; start the VM on a server with up-to-date disks.",
                    false);
        }
    }

    /** Lets the guest's packets through the packet filter until the lease deadline. */
    void unblockNetworkOutput(Replica replica) {
        packetFilter.unmute(replica.taps());
        packetFilter.allowOutputAndWait(
                replica.taps(), leaseDeadline.applyAsLong(replica.replicaId()));
    }
}
