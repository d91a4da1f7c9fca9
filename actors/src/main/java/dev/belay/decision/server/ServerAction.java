package dev.belay.decision.server;

import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.Optional;

/**
 * A side effect of a server's entity (the cluster-wide actor that manages the server). Every action
 * must be idempotent, because it is sent again after a restart. An {@link Incarnation} is the
 * server's generation number.
 */
public sealed interface ServerAction {
    /** Notifies the server of its admission and its new incarnation. */
    record NotifyAdmitted(Server server) implements ServerAction {}

    /**
     * Makes the server kill all processes of incarnations up to and including {@code upTo}, and
     * then rejoin with the next incarnation.
     *
     * @param fenced whether that incarnation was fenced. If it was not, and the server still holds
     *     it, this action is stale and the server may ignore it
     */
    record RequestCleanup(ServerName server, Incarnation upTo, boolean fenced)
            implements ServerAction {}

    /**
     * Waits until every lease of this incarnation must have expired, and then sends {@link
     * ServerInput.LeaseExpired}. The wait starts when the action runs.
     *
     * @param suspicionId distinguishes the occasions on which the server was suspected of having
     *     failed, so that an outdated wait can be discarded. It is {@link #NO_SUSPICION_ID} if the
     *     incarnation is already fenced
     * @param duration empty if the journal has no lease settings for the server. The waiting node
     *     then assumes the longest known lease
     */
    record AwaitLeaseExpiry(Incarnation incarnation, long suspicionId, Optional<Duration> duration)
            implements ServerAction {
        public static final long NO_SUSPICION_ID = 0;

        /**
         * Creates an action whose duration comes from the server's lease settings in the journal.
         * The node that performs the wait has no other reliable source: its own lease settings may
         * differ, and its copy of the server's settings may be stale.
         */
        static AwaitLeaseExpiry of(Server server, long suspicionId) {
            return new AwaitLeaseExpiry(
                    server.incarnation(),
                    suspicionId,
                    server.leaseTerms().map(LeaseTerms::expiryWait));
        }
    }

    /**
     * Runs the server's fence agent, if any, and then sends {@link ServerInput.FenceAgentFinished}.
     */
    record CallFenceAgent(ServerName server, Incarnation incarnation) implements ServerAction {}

    /** Cancels the steps that the server's fence agent has not performed yet. */
    record CancelFenceAgent(ServerName server) implements ServerAction {}

    /**
     * Sends {@link ServerInput.FailureExpired} once the failure is too old to count toward
     * quarantine. A quarantined server gets new VMs only as a last resort.
     */
    record ScheduleFailureExpiry(long failureNumber) implements ServerAction {}

    /** Sends {@link ServerInput.CooledDown} after the quarantine's cool-down period. */
    record ScheduleCoolDown(Incarnation incarnation) implements ServerAction {}

    record NotifyVm(VmName vm, VmInput notification) implements ServerAction {}
}
