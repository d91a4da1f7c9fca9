package dev.belay.admin;

import dev.belay.decision.server.ServerState;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * One node as this node sees it.
 *
 * @param role {@code server} or {@code witness}
 * @param state {@code up}, {@code quarantined}, {@code unreachable}, {@code frozen}, {@code
 *     out-of-reach}, {@code fencing}, {@code fenced}, {@code absent} (configured, never joined)
 * @param server what the journal knows; empty for a witness and for a server that was never
 *     admitted
 * @param clockAhead how far its clock is ahead of the clock of the node that answers; negative:
 *     behind. Empty: hardly at all, or not known
 * @param openToAll whether its API answers anybody who reaches it, without a token; empty: not
 *     known
 * @param cutOffFrom nodes that it does not hear, or that do not hear it, though others hear both
 * @param fenceAgentError why its fence agent would fail if the node that answers called it now;
 *     empty: it has none, or it works as far as that is known
 */
public record NodeInfo(
        ServerName name,
        String role,
        String address,
        String api,
        boolean voter,
        boolean reachable,
        String state,
        Optional<ServerState> server,
        List<VmName> vms,
        Optional<Duration> clockAhead,
        Optional<Boolean> openToAll,
        List<ServerName> cutOffFrom,
        Optional<String> fenceAgentError) {
    /** The same node, as if only these ran there. */
    public NodeInfo withVms(List<VmName> newVms) {
        return new NodeInfo(
                name,
                role,
                address,
                api,
                voter,
                reachable,
                state,
                server,
                newVms,
                clockAhead,
                openToAll,
                cutOffFrom,
                fenceAgentError);
    }
}
