package dev.belay.decision.status;

import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.server.ServerState;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A cluster node's entry in a status report.
 *
 * @param isServer false for a witness
 * @param state the server's state in the cluster log
 * @param explanation describes the status in full sentences
 * @param cutOffFrom the peers that a partial network failure separates from this node, in one or
 *     both directions
 * @param clockOffset how far the node's clock is ahead (negative if behind), or empty if that is
 *     negligible
 * @param fenceAgentProblem why the node's fence agent is unusable, or empty if no problem is known
 * @param failedDrill the node's latest drill (failover test), if its result needs attention
 */
public record ObservedNode(
        ServerName name,
        boolean isServer,
        Status status,
        ServerState state,
        String explanation,
        List<ServerName> cutOffFrom,
        Optional<Duration> clockOffset,
        boolean allowsAnonymousAccess,
        Optional<String> fenceAgentProblem,
        Optional<DrillPlan.LastDrill> failedDrill) {
    /**
     * The node's status. The API shows these values in lower case, with hyphens for underscores.
     */
    public enum Status {
        UP,
        QUARANTINED,
        MAINTENANCE,
        UNREACHABLE,
        /**
         * The server is unresponsive, but fencing is frozen (suspended) because most servers became
         * unreachable at the same time.
         */
        FROZEN,
        /**
         * The server is unresponsive, but fencing would not help: none of its VMs can run on a
         * server that responds.
         */
        @WireName("OUT_OF_REACH")
        UNREACHABLE_WITHOUT_FAILOVER,
        FENCING,
        FENCED,
        /** The node is configured but has not joined the cluster. */
        ABSENT;

        /** Returns whether the node was part of the cluster and is now unavailable. */
        public boolean isLost() {
            return switch (this) {
                case UP, QUARANTINED, MAINTENANCE, ABSENT -> false;
                case UNREACHABLE, FROZEN, UNREACHABLE_WITHOUT_FAILOVER, FENCING, FENCED -> true;
            };
        }
    }

    public ObservedNode {
        cutOffFrom = List.copyOf(cutOffFrom);
    }

    public List<Component> unhealthyComponents() {
        return ServerState.asLive(state)
                .map(ServerState.Live::components)
                .orElse(List.of())
                .stream()
                .filter(Component::degradesServer)
                .toList();
    }

    /** Returns when the current status began, if the cluster log records that. */
    Optional<Instant> statusSince() {
        return switch (state) {
            case ServerState.Unknown _ -> Optional.empty();
            case ServerState.Live live -> live.maintenance().map(ServerState.Maintenance::since);
            case ServerState.Suspect suspect -> earliestTime(suspect.evidence());
            case ServerState.Fencing fencing -> earliestTime(fencing.evidence());
            case ServerState.Fenced fenced -> Optional.of(fenced.proof().at());
        };
    }

    private static Optional<Instant> earliestTime(List<Evidence> evidence) {
        return evidence.stream().map(Evidence::at).min(Instant::compareTo);
    }
}
