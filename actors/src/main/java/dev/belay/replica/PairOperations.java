package dev.belay.replica;

import dev.belay.decision.SyncStage;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/**
 * What a replica on this server does with one on another: gets a second copy, goes on alone, and
 * vouches for the other half. Like {@link Replicas}, every call is idempotent, never blocks its
 * caller unless it says so, and fails with {@link HypervisorException}.
 */
public interface PairOperations {
    /**
     * Starts the second of a pair, waiting for the first: storage daemon, leash armed with the
     * newest grant, QEMU that takes a migration; its output stays closed. Its own copy of each disk
     * is filled anew and is worth nothing before lockstep. Older epochs of the VM here are ended
     * first, as by {@link Replicas#start}. A repeat answers the same address while it lives.
     *
     * <p>A mirror is a storage daemon alone, with copies of the mirrored disks. One that goes on
     * instead of the primary opens the disks that both servers reach when it is told to.
     */
    CompletionStage<PairAddress> prepareSecondary(
            RunRight secondary, RunRight primary, PairPurpose purpose, VmSpec spec, DiskHistory diskHistory);

    /**
     * Joins the running {@code primary} and the prepared {@code secondary}, while the guest runs.
     * When it is done depends on what the second is for:
     *
     * <ul>
     *   <li>lockstep: both are in lockstep, and the guest runs.
     *   <li>a mirror: each write reaches both before the guest hears of it.
     *   <li>a migration: the second has all of the guest, which is paused on both. If the second
     *       lends its disks, the guest never runs here again.
     * </ul>
     *
     * <p>After a failure the primary runs alone again, unless that is {@link
     * HypervisorException#withRollbackFailed}. A repeat answers the same.
     *
     * @param progressListener told from any thread, at most once for each stage and percent
     * @return what it did and how long each took
     */
    CompletionStage<List<Timing>> sync(
            RunRight primary,
            RunRight secondary,
            PairAddress address,
            BiConsumer<SyncStage, Integer> progressListener);

    /**
     * Done as soon as this server sees the {@code secondary} in lockstep with its primary and
     * counts its own copies of the disks as whole, in a way that outlives this process. Does not
     * end before that, and fails when it is nobody's second here any more. Not to be asked before
     * the primary's server said that it was raised: of a mirror that is all there is to see.
     */
    CompletionStage<Void> awaitLockstep(RunRight secondary, RunRight primary);

    /**
     * The pair is over and {@code winner} goes on alone: as the primary that lets its secondary go,
     * or as the secondary that is promoted. Whether it was the one or the other, and whether the
     * raise was over, the hypervisor knows. Done when the guest runs, its output is open and {@code
     * winner} is an ordinary running replica again. Refused without a live lease. A repeat answers
     * the same.
     *
     * @return what it did and how long each took
     */
    CompletionStage<List<Timing>> goSolo(RunRight winner, RunRight loser);

    /**
     * The own disks of {@code primary} are outdated: its guest goes on over those that its mirror
     * {@code mirror} keeps, and hears nothing of it. Done when it does. Its own are left as they
     * are, whether they answer or not. A repeat answers the same. A {@link #sync} with the holder,
     * which would send the guest there, breaks off.
     */
    CompletionStage<Void> borrowDisks(RunRight primary, RunRight mirror);

    /**
     * Has the {@code primary} and its secondary pass a checkpoint now; done when they have, and
     * fails when it is not in lockstep with that one, or they do not within a second or so.
     */
    CompletionStage<Void> forceCheckpoint(RunRight primary, RunRight secondary);

    /**
     * The node of the pair's other server is not heard any more: closes the output of {@code
     * replica} until {@link #goSolo} (safety.md 23), for which a second one gets ready. Quick; any
     * thread.
     *
     * @return whether the two have lost each other by that: a mirror is its storage daemon, not its
     *     node, and is looked after by this side
     */
    boolean onPeerSilent(RunRight replica);

    /**
     * The VM's entity is there, and says its level by now: at level SYSTEM, and in a pair whatever
     * the level, nothing that lockstep does not compare gets out of it (safety.md 23). Returns at
     * once; any thread.
     */
    void setProtectionLevel(RunRight replica, ProtectionLevel level);

    /**
     * The journal says that {@code replica} is in lockstep with {@code peer}. Kept with the
     * replica, so that a later process of the node knows it. Returns at once; any thread.
     */
    void onLockstepCommitted(RunRight replica, RunRight peer);

    /** Whether the replica stands for want of a lease. Quick; any thread. */
    boolean isPaused(RunRight replica);

    /**
     * Whether {@code replica} runs here in lockstep with {@code peer}, is connected to it, has
     * noticed no sign of its loss since, and knows that the journal says so (safety.md 14). Quick;
     * any thread.
     */
    boolean vouchesFor(RunRight replica, RunRight peer);

    /**
     * The partner vouched for {@code replica}: like {@link Replicas#extendDeadline}, for this one alone,
     * and only while it would vouch for its partner, too. It lets nothing start or go on alone:
     * that needs the quorum's lease. Quick; any thread.
     */
    void extendByPeer(RunRight replica, RunRight peer, long deadline);

    /**
     * This process is about to end and to start anew, and the partner's may do the same at the same
     * time: those of this incarnation that vouch for their partners here live longer than their
     * leases by {@code gracePeriod}, mute when these are over, see {@link
     * dev.belay.model.LeaseTerms#NODE_RESTART_GRACE}. Blocks for a second at most.
     */
    void extendForNodeRestart(Incarnation incarnation, Duration gracePeriod);

    /**
     * Whether {@link #extendForNodeRestart} of an earlier process lets this replica live longer still. Quick;
     * any thread.
     */
    boolean isInRestartGracePeriod(RunRight replica);
}
