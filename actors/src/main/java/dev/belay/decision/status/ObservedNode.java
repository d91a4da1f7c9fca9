package dev.belay.decision.status;

import dev.belay.decision.Component;
import dev.belay.decision.Evidence;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.server.ServerState;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * One node as the one that answers sees it.
 *
 * @param isServer otherwise it is a witness
 * @param status where it stands, in one word
 * @param state what the journal knows of it as a server
 * @param explanation where it stands, as sentences
 * @param cutOffFrom nodes that it does not hear, or that do not hear it, though others hear both
 * @param clockOffset as far as it matters; negative: behind
 * @param allowsAnonymousAccess whether its API answers anybody who reaches it
 * @param fenceAgentProblem why its fence agent is of no use; empty: nothing is known against it
 * @param failedDrill its last drill, if somebody has to look at what came of it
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
    /** The words of the API, in capitals. */
    public enum Status {
        UP,
        QUARANTINED,
        MAINTENANCE,
        UNREACHABLE,
        FROZEN,
        OUT_OF_REACH,
        FENCING,
        FENCED,
        ABSENT;

        /** Whether it was there, and does nothing for anybody now. */
        public boolean isLost() {
            return switch (this) {
                case UP, QUARANTINED, MAINTENANCE, ABSENT -> false;
                case UNREACHABLE, FROZEN, OUT_OF_REACH, FENCING, FENCED -> true;
            };
        }
    }

    public ObservedNode {
        cutOffFrom = List.copyOf(cutOffFrom);
    }

    public List<Component> unhealthyComponents() {
        return ServerState.live(state).map(ServerState.Live::components).orElse(List.of()).stream()
                .filter(Component::isSick)
                .toList();
    }

    /** When it came to stand where it does, as far as the journal says. */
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
