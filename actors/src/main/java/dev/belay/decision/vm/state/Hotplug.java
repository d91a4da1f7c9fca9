package dev.belay.decision.vm.state;

import dev.belay.model.spec.DeviceCounts;
import java.util.Optional;

/**
 * The progress of adding devices to a running guest. They wait in the VM's pending change, and move
 * to its specification when an attempt begins.
 *
 * @param attempt the number of the latest attempt
 * @param isRequested whether the pending change has devices that wait for an attempt
 * @param before during an attempt, the devices that the guest certainly has
 * @param failure why the latest attempt left devices pending, or empty
 */
public record Hotplug(
        long attempt, boolean isRequested, Optional<DeviceCounts> before, String failure) {
    public static final Hotplug NONE = new Hotplug(0, false, Optional.empty(), "");

    public boolean isInProgress() {
        return before.isPresent();
    }

    Hotplug requested() {
        return new Hotplug(attempt, true, before, "");
    }

    Hotplug begun(DeviceCounts counts) {
        return new Hotplug(attempt + 1, false, Optional.of(counts), "");
    }

    Hotplug ended(String reason) {
        return new Hotplug(attempt, isRequested, Optional.empty(), reason);
    }

    /** A guest that starts has all devices of its specification. */
    Hotplug afterRestart() {
        return ended(failure);
    }

    Hotplug withoutPendingChange() {
        return new Hotplug(attempt, false, before, "");
    }
}
