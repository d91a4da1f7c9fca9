package dev.belay.cli.client;

import java.util.List;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/**
 * A VM's status as reported by the API. Commands poll it while they wait for a change.
 *
 * @param level the configured protection level
 * @param protection how well the VM is protected now, such as {@code PROTECTED} or {@code DEGRADED}
 * @param primary the server that runs the VM
 * @param epoch the VM's latest instance number, which increases with each start and each new mirror
 *     or secondary
 * @param syncPercent the progress of the sync to a second server; negative if no sync is running
 */
public record VmStatus(
        String name,
        String state,
        String explanation,
        String level,
        String protection,
        String primary,
        String epoch,
        List<String> diskKinds,
        int syncPercent) {
    /**
     * The states in which the guest runs. {@code Raising} means syncing to a second server, and
     * {@code GoingSolo} means switching from two servers to one.
     */
    public static final Set<String> RUNNING_STATES =
            Set.of("Running", "Raising", "Lockstep", "GoingSolo");

    public static VmStatus of(JsonNode vm) {
        return new VmStatus(
                vm.path("name").asString(""),
                vm.path("state").asString(""),
                vm.path("explanation").asString(""),
                vm.path("level").asString(""),
                vm.path("protection").asString(""),
                vm.path("primary").asString(""),
                vm.path("epoch").asString(""),
                vm.path("disks").findValuesAsString("kind"),
                vm.at("/progress/percent").asInt(-1));
    }

    public boolean isProtected() {
        return protection.equals("PROTECTED");
    }

    public boolean needsSecondServer() {
        return level.equals("SYSTEM") || diskKinds.contains("MIRRORED");
    }

    public boolean isMissingSecondServer() {
        return protection.equals("DEGRADED") && needsSecondServer();
    }
}
