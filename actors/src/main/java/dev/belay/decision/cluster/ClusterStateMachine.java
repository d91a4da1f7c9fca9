package dev.belay.decision.cluster;

import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.cluster.ClusterEvent.FailoverArmed;
import dev.belay.decision.cluster.ClusterEvent.FailoverDisarmed;
import dev.belay.decision.cluster.ClusterEvent.LeaseTermsSet;
import dev.belay.decision.cluster.ClusterState.FailoverDisabled;
import dev.belay.decision.cluster.ClusterState.FailoverEnabled;
import dev.belay.model.LeaseTerms;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The pure state machine that tracks whether automatic failover is enabled.
 *
 * <pre>
 *  FailoverEnabled --Disarm--> FailoverDisabled --Arm, DisarmExpired--> FailoverEnabled
 *                              ^    |
 *                              +----+ Disarm
 * </pre>
 *
 * <p>It also stores the lease settings, which must be equal on all servers. The first server to
 * join supplies them.
 *
 * <p>The VM and server state machines treat the failover setting as advisory. A stale value can
 * cause or delay a failover, but never makes a VM run twice.
 */
public final class ClusterStateMachine {
    public static final Duration MAX_DISARM_DURATION = Duration.ofHours(24);

    private ClusterStateMachine() {}

    public static Decision<ClusterEvent, ClusterAction> decide(
            ClusterState state, Instant at, ClusterInput input) {
        return switch (input) {
            case ClusterInput.Disarm request
                    when request.duration().compareTo(Duration.ofSeconds(1)) < 0
                            || request.duration().compareTo(MAX_DISARM_DURATION) > 0 ->
                    unsupported(
                            "Automatic failover can be disarmed for 1 s to %d h at a time, not for %s"
                                    .formatted(MAX_DISARM_DURATION.toHours(), request.duration()));
            case ClusterInput.Disarm(var duration, var requestedBy, var reason) -> {
                var period = new DisarmPeriod(at, duration, requestedBy, reason);
                long periodNumber = state.disarmCount() + 1;
                yield new Accepted<>(
                        List.of(new FailoverDisarmed(at, periodNumber, period)),
                        List.of(new ClusterAction.ScheduleRearm(periodNumber, period)));
            }
            case ClusterInput.ProposeLeaseTerms(var terms, var replaceExisting) ->
                    state.leaseTerms().isEmpty()
                                    || (replaceExisting && !state.leaseTerms().get().equals(terms))
                            ? new Accepted<>(List.of(new LeaseTermsSet(at, terms)), List.of())
                            : new Ignored<>("lease settings already stored");
            case ClusterInput.Arm _ -> arm(state, at, "requested by an operator");
            case ClusterInput.DisarmExpired(var periodNumber) ->
                    periodNumber == state.disarmCount()
                            ? arm(state, at, "the disarm period expired")
                            : new Ignored<>("refers to an earlier disarm period");
        };
    }

    private static Decision<ClusterEvent, ClusterAction> arm(
            ClusterState state, Instant at, String reason) {
        return switch (state) {
            case FailoverEnabled _ -> new Ignored<>("already armed");
            case FailoverDisabled _ ->
                    new Accepted<>(List.of(new FailoverArmed(at, reason)), List.of());
        };
    }

    /** Applies an event unconditionally. All validation belongs in {@link #decide}. */
    public static ClusterState apply(ClusterState state, ClusterEvent event) {
        return switch (event) {
            case FailoverDisarmed(_, var periodNumber, var period) ->
                    new FailoverDisabled(periodNumber, period, state.leaseTerms());
            case FailoverArmed _ -> new FailoverEnabled(state.disarmCount(), state.leaseTerms());
            case LeaseTermsSet(_, var terms) -> state.withLeaseTerms(terms);
        };
    }

    /** Returns a reason to refuse the node if its lease settings differ from the cluster's. */
    public static Optional<String> leaseTermsMismatch(
            LeaseTerms clusterTerms, LeaseTerms nodeTerms) {
        return clusterTerms.equals(nodeTerms)
                ? Optional.empty()
                : Optional.of(
                        "its lease settings differ from the cluster's. The node has belay.lease { %s }, but the cluster uses { %s }. Copy the cluster's values into the node's configuration file and restart it (to change them cluster-wide, see configuration.md)"
                                .formatted(
                                        nodeTerms.toConfigString(), clusterTerms.toConfigString()));
    }

    /** Returns the actions to repeat after a restart, derived from the state alone. */
    public static List<ClusterAction> pendingActions(ClusterState state) {
        return switch (state) {
            case FailoverEnabled _ -> List.of();
            case FailoverDisabled(var periodNumber, var period, _) ->
                    List.of(new ClusterAction.ScheduleRearm(periodNumber, period));
        };
    }
}
