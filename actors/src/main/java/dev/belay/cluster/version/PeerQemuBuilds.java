package dev.belay.cluster.version;

import dev.belay.model.ReplicaId;
import java.util.Optional;

/** The {@link QemuBuilds} that the other servers last reported. */
public interface PeerQemuBuilds {
    PeerQemuBuilds NONE =
            new PeerQemuBuilds() {
                @Override
                public boolean isUsableOnAllPeers(String build) {
                    return true;
                }

                @Override
                public boolean isRunningOnAnyPeer(String build) {
                    return false;
                }

                @Override
                public Optional<String> buildOf(ReplicaId replica) {
                    return Optional.empty();
                }
            };

    /**
     * Returns whether all peers can start VMs with this build, ignoring peers that have never
     * reported. This method does not block.
     */
    boolean isUsableOnAllPeers(String build);

    /**
     * Returns whether any peer has reported a VM running with this build. This method does not
     * block.
     */
    boolean isRunningOnAnyPeer(String build);

    /**
     * Asks the replica's server which QEMU build the replica uses, blocking for up to a second. The
     * result is empty if the server does not reply or does not support the query.
     */
    Optional<String> buildOf(ReplicaId replica);

    /**
     * Queries a replica's versioned machine type in the same way as {@link #buildOf}. This requires
     * cluster version 4.
     */
    default Optional<String> machineType(ReplicaId replica) {
        return Optional.empty();
    }
}
