package dev.belay.decision.vm.life;

import dev.belay.decision.Failover;
import dev.belay.decision.cluster.ClusterView;
import java.time.Instant;
import java.util.List;

/**
 * What a decision knows beside the state of its VM.
 *
 * @param at wall time, stored for people and never computed with
 * @param node the deciding node
 * @param timedSteps what the entity has timed of its own work, for the report of a failover
 */
public record VmDecisionContext(Instant at, String node, ClusterView view, List<Failover.Step> timedSteps) {
    public VmDecisionContext {
        timedSteps = List.copyOf(timedSteps);
    }

    public VmDecisionContext(Instant at, String node, ClusterView view) {
        this(at, node, view, List.of());
    }
}
