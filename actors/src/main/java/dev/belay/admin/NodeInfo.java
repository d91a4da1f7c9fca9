package dev.belay.admin;

import dev.belay.decision.server.ServerState;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The status of a cluster node, as observed by the local node.
 *
 * @param role {@code server} (runs VMs) or {@code witness} (only votes)
 * @param state {@code up}, {@code maintenance}, {@code quarantined}, {@code unreachable}, {@code
 *     frozen} (fencing is suspended), {@code out-of-reach} (unreachable, but fencing it would
 *     recover no VM), {@code fencing}, {@code fenced} or {@code absent} (configured but never
 *     joined)
 * @param server the server's state in the cluster log; empty for a witness and for a server that
 *     was never admitted
 * @param clockAhead how far the node's clock is ahead of the local clock (negative if behind);
 *     empty if negligible or unknown
 * @param allowsAnonymousAccess whether the node's API accepts requests without a token; empty if
 *     unknown
 * @param cutOffFrom the peers to which the node's direct link is down in at least one direction.
 *     Other nodes still reach both the node and these peers
 * @param fenceAgentError the reason why the node's fence agent would fail if the local node called
 *     it now; empty if there is no agent or no known problem
 */
public record NodeInfo(
        ServerName name,
        String role,
        String address,
        String apiUrl,
        boolean voter,
        boolean reachable,
        String state,
        Optional<ServerState> server,
        List<VmName> vms,
        Optional<Duration> clockAhead,
        Optional<Boolean> allowsAnonymousAccess,
        List<ServerName> cutOffFrom,
        Optional<String> fenceAgentError) {
    /** Such a server is described only while a VM waits for it. */
    public boolean hasLeftCluster() {
        return address.isEmpty();
    }

    public NodeInfo withVms(List<VmName> newVms) {
        return new NodeInfo(
                name,
                role,
                address,
                apiUrl,
                voter,
                reachable,
                state,
                server,
                newVms,
                clockAhead,
                allowsAnonymousAccess,
                cutOffFrom,
                fenceAgentError);
    }
}
