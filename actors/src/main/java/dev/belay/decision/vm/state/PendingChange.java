package dev.belay.decision.vm.state;

import dev.belay.model.spec.VmSpec;

/**
 * A change that needs a restart. Failovers and migrations ignore it.
 *
 * @param spec the whole specification that the VM will have
 * @param isDue whether a start was requested while the guest was going down
 * @param isHeld whether a cluster shutdown is stopping or starting the VM, which keeps its hardware
 */
public record PendingChange(VmSpec spec, boolean isDue, boolean isHeld) {}
