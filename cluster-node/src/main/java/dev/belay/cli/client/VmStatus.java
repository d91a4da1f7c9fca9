package dev.belay.cli.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Set;

/**
 * The fields of a VM that commands wait on.
 *
 * @param syncPercent how far its sync is; negative if there is none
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
    /** The states in which the guest runs, whether or not a second server has the VM yet. */
    public static final Set<String> RUNNING_STATES = Set.of("Running", "Raising", "Lockstep", "GoingSolo");

    public static VmStatus of(JsonNode vm) {
        return new VmStatus(
                vm.path("name").asText(),
                vm.path("state").asText(),
                vm.path("explanation").asText(),
                vm.path("level").asText(),
                vm.path("protection").asText(),
                vm.path("primary").asText(),
                vm.path("epoch").asText(),
                vm.path("disks").findValuesAsText("kind"),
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
