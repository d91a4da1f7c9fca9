package dev.belay.cluster;

import dev.belay.model.RunRight;
import java.util.Optional;

/** What the other servers say of their {@link QemuBuilds}. */
public interface PeerQemuBuilds {
    /** There is no other server. */
    PeerQemuBuilds NONE =
            new PeerQemuBuilds() {
                @Override
                public boolean isUsableOnAll(String build) {
                    return true;
                }

                @Override
                public boolean isRunningOnAny(String build) {
                    return false;
                }

                @Override
                public Optional<String> buildOf(RunRight replica) {
                    return Optional.empty();
                }
            };

    /** Whether a VM may start in this build on each of them, as far as they have said. Quick. */
    boolean isUsableOnAll(String build);

    /** Whether a VM runs in this build on any of them, as far as they have said. Quick. */
    boolean isRunningOnAny(String build);

    /**
     * The build in which a replica runs on its server, which is asked now; empty: it does not
     * answer, or is too old to know. Blocks for a second at most.
     */
    Optional<String> buildOf(RunRight replica);

    /** Like {@link #buildOf}, for the versioned machine type. Requires cluster version 4. */
    default Optional<String> machineType(RunRight replica) {
        return Optional.empty();
    }
}
