package dev.belay.explore;

import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.model.RunRight;
import org.jspecify.annotations.Nullable;

/**
 * Models the synchronous replication of a guest's disk writes to its mirror, which is a disk copy
 * on another server.
 */
final class MirrorModel {
    private final World world;
    private final ServerModel localServer;

    MirrorModel(World world, ServerModel localServer) {
        this.world = world;
        this.localServer = localServer;
    }

    private static RunRight mirrorOf(QemuModel qemu) {
        return qemu.role().peer().orElseThrow();
    }

    private @Nullable ServerModel reachableMirrorServer(QemuModel qemu) {
        var mirrorServer = world.servers[world.config.serverIndex(mirrorOf(qemu).server())];
        boolean isLinkOpen =
                !(qemu.role() instanceof QemuRole.Mirrored(_, var mirrorLost) && mirrorLost)
                        && !(qemu.role() instanceof QemuRole.Borrowing(_, var lenderLost)
                                && lenderLost);
        return isLinkOpen && world.areConnected(localServer.index, mirrorServer.index)
                ? mirrorServer
                : null;
    }

    boolean canReachMirror(QemuModel qemu) {
        var mirrorServer = reachableMirrorServer(qemu);
        var mirror = mirrorServer == null ? null : mirrorServer.hypervisor.find(mirrorOf(qemu));
        return mirror != null
                && !mirror.isStopped()
                && (mirror.role().equals(new QemuRole.Mirror(qemu.runRight()))
                        || mirror.role().equals(new QemuRole.MirrorAwaitingGuest(qemu.runRight()))
                        || mirror.role().equals(new QemuRole.MigrationReceived(qemu.runRight())));
    }

    /** Throws if the guest's write would reach a disk that another running guest also uses. */
    void checkForSecondWriter(QemuModel qemu) {
        var mirrorServer =
                world.config.isEnabled(Rule.BLOCK_LOSER_WRITES)
                        ? null
                        : reachableMirrorServer(qemu);
        if (mirrorServer == null) {
            return;
        }
        for (var other : mirrorServer.hypervisor.qemus) {
            if (other.runRight().vm().equals(qemu.runRight().vm())
                    && !other.role().hasNoGuest()
                    && !other.role().isPausedForMigration()) {
                throw new InvariantViolationException(
                        "two writers of one disk: " + qemu.runRight() + " and " + other.runRight());
            }
        }
    }

    /** Replicates the pending writes, and returns whether they may be acknowledged to the guest. */
    boolean replicateWrites(QemuModel qemu) {
        if (qemu.isStopped()) {
            return false;
        }
        if (!canReachMirror(qemu)) {
            return !world.config.isEnabled(Rule.PRIMARY_WAITS_AFTER_PEER_LOSS);
        }
        if (qemu.role() instanceof QemuRole.Borrowing) {
            return true;
        }
        world.diskCopies.replayOnSecondary(
                localServer.index,
                world.config.serverIndex(mirrorOf(qemu).server()),
                world.config.vmIndex(qemu.runRight().vm()));
        return true;
    }

    /**
     * Reports the mirror as lost if a write cannot reach it, and returns whether a loss was
     * reported. Unlike a heartbeat timeout, this does not close the connection.
     */
    boolean checkReplication(QemuModel qemu, boolean spuriousFailure) {
        if (qemu.isStopped()
                || localServer.hasProblem(qemu.runRight())
                || (!spuriousFailure && canReachMirror(qemu))) {
            return false;
        }
        localServer.onReplicaInput(
                world,
                new ReplicaInput.ProblemDetected(
                        qemu.runRight(),
                        new VmInput.PeerLost(
                                qemu.runRight(), mirrorOf(qemu), "a write did not reach it")));
        return true;
    }
}
