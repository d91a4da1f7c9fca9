package dev.belay.cluster.version;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The QEMU builds installed on a server. Belay's packages keep several builds side by side under
 * unique names, so that each running VM can stay on its build. All methods are thread-safe and
 * return quickly.
 */
public interface QemuBuilds {
    /** The implementation for a server that does not use Belay's packaged QEMU builds. */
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

    /**
     * Returns the builds with which a VM may start, newest first. The list is empty if the server
     * does not use the packaged builds.
     */
    List<String> usableBuilds();

    /** Returns the builds in use by VMs on this server. */
    Set<String> runningBuilds();

    /**
     * Returns whether any VM in the cluster uses the build. VMs on other servers count, because
     * they may need to start a replica on this server.
     */
    boolean isNeeded(String build);

    /**
     * Returns a VM's build, or empty if the VM is not running on this server with a packaged build.
     *
     * @param epoch identifies the instance of the VM
     */
    Optional<String> buildOf(VmName vm, Epoch epoch);

    /**
     * Returns a VM's versioned QEMU machine type, or empty unless Belay launched the VM's QEMU on
     * this server.
     */
    default Optional<String> machineType(VmName vm, Epoch epoch) {
        return Optional.empty();
    }
}
