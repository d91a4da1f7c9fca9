package dev.belay.cluster;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The builds of QEMU on one server. Belay's packages keep several side by side, each under a name
 * that no other build has, so that each VM stays with its own. Quick; any thread.
 */
public interface QemuBuilds {
    /** The server's QEMU has no name. */
    QemuBuilds NONE =
            new QemuBuilds() {
                @Override
                public List<String> usableBuilds() {
                    return List.of();
                }

                @Override
                public Set<String> runningBuilds() {
                    return Set.of();
                }

                @Override
                public boolean isNeeded(String build) {
                    return false;
                }

                @Override
                public Optional<String> buildOf(VmName vm, Epoch epoch) {
                    return Optional.empty();
                }
            };

    /** Those in which a VM may start, the newest first; empty: the server's QEMU has no name. */
    List<String> usableBuilds();

    /** Those in which VMs run here. */
    Set<String> runningBuilds();

    /** Whether a VM runs in it, here or on another server that may want its second copy here. */
    boolean isNeeded(String build);

    /** That of a VM; empty: it does not run here, or in a QEMU without a name. */
    Optional<String> buildOf(VmName vm, Epoch epoch);

    /** Returns a VM's versioned machine type, or empty if Belay's QEMU does not run it here. */
    default Optional<String> machineType(VmName vm, Epoch epoch) {
        return Optional.empty();
    }
}
