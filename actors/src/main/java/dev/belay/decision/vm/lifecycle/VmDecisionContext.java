package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Failover;
import dev.belay.decision.cluster.ClusterView;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The information that is needed for a decision, in addition to the VM's state.
 *
 * @param at the wall-clock time, which is stored for display and never affects a decision
 * @param node the name of the deciding node
 * @param timedSteps how long the VM's actor took for its own steps; included in the failover report
 * @param convertsMirrors whether all nodes understand a {@link MirrorConversion}
 * @param recordsPassedChecks whether all nodes understand that a guest is booting
 * @param plugsDevices whether all nodes understand that a running guest gets new devices
 * @param borrowingReason why the guest last switched to its mirror's disks, if the VM's actor has
 *     seen that event; only for the failover report
 */
public record VmDecisionContext(
        Instant at,
        String node,
        ClusterView view,
        List<Failover.Step> timedSteps,
        boolean convertsMirrors,
        boolean recordsPassedChecks,
        boolean plugsDevices,
        Optional<String> borrowingReason) {
    public VmDecisionContext {
        timedSteps = List.copyOf(timedSteps);
    }

    public VmDecisionContext(Instant at, String node, ClusterView view) {
        this(at, node, view, List.of(), false);
    }

    public VmDecisionContext(
            Instant at,
            String node,
            ClusterView view,
            List<Failover.Step> timedSteps,
            boolean convertsMirrors) {
        this(at, node, view, timedSteps, convertsMirrors, false, false, Optional.empty());
    }

    public VmDecisionContext pluggingDevices(boolean isSupported) {
        return new VmDecisionContext(
                at,
                node,
                view,
                timedSteps,
                convertsMirrors,
                recordsPassedChecks,
                isSupported,
                borrowingReason);
    }
}
