package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.ReplicaId;
import org.jspecify.annotations.Nullable;

/**
 * Models the synchronous replication of a guest's disk writes to its mirror, which is a disk copy
 * on another server. If the local disk fails, the guest <em>borrows</em> the mirror's disks: it
 * uses only the remote copy.
 */
final class MirrorModel {
    private final World world;
    private final ServerModel localServer;

    MirrorModel(World world, ServerModel localServer) {
        this.world = world;
        this.localServer = localServer;
    }

    private static ReplicaId mirrorOf(QemuModel qemu) {
        return qemu.role().peer().orElseThrow();
    }

    private @Nullable ServerModel reachableMirrorServer(QemuModel qemu) {
        var mirrorServer = world.servers[world.config.serverIndex(mirrorOf(qemu).server())];
        boolean isLinkOpen =
                !(qemu.role() instanceof QemuRole.Mirrored(_, var mirrorLost) && mirrorLost)
                        && !(qemu.role()
                                        instanceof QemuRole.BorrowingDisks(_, var borrowedDisksLost)
                                && borrowedDisksLost);
        return isLinkOpen && world.areServersConnected(localServer.index, mirrorServer.index)
                ? mirrorServer
                : null;
    }

    boolean canReachMirror(QemuModel qemu) {
        var mirrorServer = reachableMirrorServer(qemu);
        var mirror = mirrorServer == null ? null : mirrorServer.hypervisor.find(mirrorOf(qemu));
        return mirror != null
                && !mirror.isSuspendedOrPaused()
                && (mirror.role().equals(new QemuRole.Mirror(qemu.replicaId()))
                        || mirror.role().equals(new QemuRole.MirrorAwaitingGuest(qemu.replicaId()))
                        || mirror.role().equals(new QemuRole.RetiringSecondary(qemu.replicaId()))
                        || mirror.role().equals(new QemuRole.MigrationReceived(qemu.replicaId())));
    }

    /**
     * Throws if the guest's write would reach a disk that another running guest also uses. {@link
     * Rule#BLOCK_LOSER_WRITES} prevents this by disconnecting the former primary from the disk
     * after a takeover.
     */
    void checkForSecondWriter(QemuModel qemu) {
        var mirrorServer =
                world.config.isEnabled(Rule.BLOCK_LOSER_WRITES)
                        ? null
                        : reachableMirrorServer(qemu);
        if (mirrorServer == null) {
            return;
        }
        for (var other : mirrorServer.hypervisor.qemus) {
            if (other.replicaId().vm().equals(qemu.replicaId().vm())
                    && !other.role().hasNoGuest()
                    && !other.role().isPausedForMigration()) {
                throw new InvariantViolationException(
                        "two writers of one disk: "
                                + qemu.replicaId()
                                + " and "
                                + other.replicaId());
            }
        }
    }

    /**
     * Replicates the pending writes, and returns whether they may be acknowledged to the guest.
     * {@link Rule#PRIMARY_WAITS_AFTER_PEER_LOSS} forbids acknowledging writes that have not reached
     * the mirror.
     */
    boolean replicateWrites(QemuModel qemu) {
        if (qemu.isSuspendedOrPaused()) {
            return false;
        }
        if (!canReachMirror(qemu)) {
            return !world.config.isEnabled(Rule.PRIMARY_WAITS_AFTER_PEER_LOSS);
        }
        if (qemu.role() instanceof QemuRole.BorrowingDisks) {
            return true;
        }
        world.diskCopies.replayOnSecondary(
                localServer.index,
                world.config.serverIndex(mirrorOf(qemu).server()),
                world.config.vmIndex(qemu.replicaId().vm()));
        return true;
    }

    /**
     * Models a failed write to the mirror, and returns whether the mirror was reported as lost.
     * Unlike a heartbeat timeout, a failed write leaves the connection to the mirror open.
     *
     * @param spuriousFailure whether to report a loss even if the mirror is reachable
     */
    boolean reportMirrorLossIfUnreachable(QemuModel qemu, boolean spuriousFailure) {
        if (qemu.isSuspendedOrPaused()
                || localServer.hasProblem(qemu.replicaId())
                || (!spuriousFailure && canReachMirror(qemu))) {
            return false;
        }
        localServer.onReplicaInput(
                world,
                new ReplicaInput.ProblemDetected(
                        qemu.replicaId(),
                        new VmInput.PeerLost(
                                qemu.replicaId(), mirrorOf(qemu), "a write did not reach it")));
        return true;
    }
}
