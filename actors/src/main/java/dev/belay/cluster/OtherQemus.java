package dev.belay.cluster;

import dev.belay.model.RunRight;
import java.util.Optional;

/** What the other servers say of their {@link QemuBuilds}. */
public interface OtherQemus {
    /** There is no other server. */
    OtherQemus NONE =
            new OtherQemus() {
                @Override
                public boolean areEverywhere(String build) {
                    return true;
                }

                @Override
                public boolean areRunning(String build) {
                    return false;
                }

                @Override
                public Optional<String> of(RunRight replica) {
                    return Optional.empty();
                }
            };

    /** Whether a VM may start in this build on each of them, as far as they have said. Quick. */
    boolean areEverywhere(String build);

    /** Whether a VM runs in this build on any of them, as far as they have said. Quick. */
    boolean areRunning(String build);

    /**
     * The build in which a replica runs on its server, which is asked now; empty: it does not
     * answer, or is too old to know. Blocks for a second at most.
     */
    Optional<String> of(RunRight replica);

    /** Like {@link #of}, for the versioned machine type. Requires cluster version 4. */
    default Optional<String> machineType(RunRight replica) {
        return Optional.empty();
    }
}
