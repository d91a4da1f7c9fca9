package dev.belay.explore;

import dev.belay.model.spec.ProtectionLevel;
import java.util.EnumSet;
import java.util.Set;

/**
 * The safety rules (see safety.md) that Belay's model checker can disable, to show that each rule
 * is necessary. Each constant's comment describes what happens <em>without</em> the rule. Disabling
 * a rule changes only the model, never the production code.
 *
 * <p>The names appear in saved traces and on the command line. In them, "leash" means watchdog,
 * "leg" means disk copy, "doubt" means suspicion, and "gate" means packet filter.
 *
 * <p>When a pair of replicas splits, the winner continues alone and the loser is killed. A replica
 * vouches for its peer by confirming that both still run in lockstep, which extends the peer's
 * watchdog deadline.
 */
public enum Rule {
    /** The journal accepts an event with a sequence number that is already used. */
    TEST_AND_SET("1, 4"),
    /** Actions are sent before their events are committed. */
    STORE_FIRST("4"),
    /** The journal does not check an event's preconditions on other entities. */
    GUARDS("3"),
    /** A failed start is reported although its process has not been terminated. */
    CLEAR_FAILED_STARTS("6"),
    /** A failed termination is reported as successful. */
    END_BEFORE_GONE("6"),
    /** Leases are granted from cached state. */
    FRESH_GRANTS("8"),
    /** A lease starts when the grant arrives, instead of when the request was sent. */
    LEASE_FROM_SENDING("8"),
    /** The watchdog does nothing at its deadline. */
    LEASH("9"),
    /** A grant extends the watchdog deadlines of all incarnations. */
    LEASH_BY_INCARNATION("9"),
    /** A restarted node process gives a full lease to each replica that it finds running. */
    ADOPTION_EXTENDS_NOTHING("9"),
    /** The packet filter passes guest output without a grant. */
    GATE("10"),
    /** A start skips the lease check and sets a new watchdog deadline. */
    LEASE_BEFORE_START("11"),
    /** The node accepts start commands for any incarnation. */
    RIGHT_INCARNATION("1, 11"),
    /** A lease is treated as expired immediately. */
    WAIT_FOR_THE_LEASE("13"),
    /** The wait for a lease to expire omits the margin for clock drift. */
    MARGIN("13"),
    /** Fencing waits for the deciding node's lease duration, instead of the fenced server's. */
    TERMS_OF_THE_SERVER("13"),
    /** The wait for lease expiry starts before the suspicion of a server is committed. */
    WAIT_FROM_THE_COMMIT("13"),
    /** The fence agent's reply is trusted before the server is confirmed to be off. */
    SEEN_OFF("15"),
    /**
     * Time spent waiting during an earlier suspicion of a server counts toward the next suspicion.
     */
    DOUBTS_HAVE_NUMBERS("13"),
    /** A suspect server is fenced even if it has responded in the meantime. */
    HEARD_ENDS_DOUBT("13"),
    /** A signal can resume a process that the watchdog paused, and its output is not blocked. */
    STAYS_PAUSED("9"),
    /** A suspect server can still renew its lease and be assigned VMs. */
    DOUBT_REFUSES("13"),
    /** Servers are fenced even if most of them became unreachable together. */
    FREEZE("16"),
    /** The highest started epoch is lost when the node process exits. */
    FLOOR_ON_DISK("19"),
    /** A node process that restarts forgets that it has cleaned up its incarnation. */
    CLEAN_ON_DISK("1"),
    /** A node reports its cleanup as complete before it has terminated all replicas. */
    CLEAN_BEFORE_SUCCESSION("1"),
    /** A shared disk is written without its lock. */
    DISK_LOCK("21"),
    /**
     * The fence agent may falsely report a server as off. Belay assumes that such reports are true,
     * but cannot enforce it.
     */
    HONEST_AGENT("15"),
    /**
     * A primary that loses its secondary continues, or acknowledges unreplicated writes, before the
     * journal allows it.
     */
    HELD_FOR_THE_SECOND("2", ProtectionLevel.SYSTEM),
    /**
     * A guest whose local disk fails continues on its mirror before the journal marks the local
     * disk outdated.
     */
    OWN_DISK_OUTDATED_FIRST("2", ProtectionLevel.COMPONENT),
    /** A guest returns to its outdated local disk when the node process restarts. */
    OWN_DISK_STAYS_OUT("2", ProtectionLevel.COMPONENT),
    /** Lockstep is reported before the secondary's disks are synced. */
    LEG_IN_AFTER_SYNC("2, 22", ProtectionLevel.SYSTEM),
    /** The VM's entity lets both replicas of a pair continue alone. */
    ONE_GOES_ON("5", ProtectionLevel.SYSTEM),
    /** The loser's disk copy still counts as up to date. */
    WINNERS_LEG_ONLY("5", ProtectionLevel.SYSTEM),
    /** A replica continues alone without a valid lease, and gets a new watchdog deadline. */
    LEASE_BEFORE_SOLO("11", ProtectionLevel.SYSTEM),
    /** Lockstep replicas ignore the lease, the watchdog and the packet filter. */
    LEASH_IN_LOCKSTEP("14, 22", ProtectionLevel.SYSTEM),
    /**
     * Lease expiry is taken as proof that a lockstep replica has stopped, although its peer may
     * vouch for it.
     */
    LEASE_PROOF_OF_A_PAIR("14", ProtectionLevel.SYSTEM),
    /** A peer's vouch resumes a replica that the watchdog paused. */
    WOKEN_BY_THE_QUORUM("14", ProtectionLevel.SYSTEM),
    /** A paused lockstep replica resumes without its output being blocked. */
    WAKES_MUTE("10", ProtectionLevel.SYSTEM),
    /** A secondary's writes are lost if they have not been merged from its overlays. */
    OVERLAYS_ARE_DISK("18", ProtectionLevel.SYSTEM),
    /** The loser can still write to the disk of the secondary that took over. */
    LOCKED_OUT("19", ProtectionLevel.SYSTEM),
    /**
     * After both replicas are lost and the VM restarts on one server, the other server's disk copy
     * still counts as up to date.
     */
    ONE_LEG_AFTER_A_START("20", ProtectionLevel.SYSTEM),
    /** A secondary takes over although lockstep was never committed. */
    LOCKSTEP_BEFORE_PROMOTION("22", ProtectionLevel.SYSTEM),
    /** The secondary confirms lockstep without checking. */
    SEEN_AT_BOTH("22", ProtectionLevel.SYSTEM),
    /** A primary releases IPv6 traffic, which COLO does not buffer. */
    ONLY_IPV4("23", ProtectionLevel.SYSTEM),
    /**
     * A loser's output is not blocked before it is terminated, so COLO releases its buffered
     * packets.
     */
    SILENT_END("23", ProtectionLevel.SYSTEM);

    private static final Set<Rule> MIRROR_RULES =
            EnumSet.of(
                    HELD_FOR_THE_SECOND,
                    OWN_DISK_OUTDATED_FIRST,
                    OWN_DISK_STAYS_OUT,
                    LEG_IN_AFTER_SYNC,
                    WINNERS_LEG_ONLY,
                    LOCKED_OUT,
                    ONE_LEG_AFTER_A_START,
                    SEEN_AT_BOTH);

    private final String ruleNumbers;
    private final ProtectionLevel level;

    Rule(String ruleNumbers) {
        this(ruleNumbers, ProtectionLevel.RESTART);
    }

    Rule(String ruleNumbers, ProtectionLevel level) {
        this.ruleNumbers = ruleNumbers;
        this.level = level;
    }

    /** Returns whether the rule also applies to mirrored disks without lockstep. */
    public boolean appliesToMirrors() {
        return MIRROR_RULES.contains(this);
    }

    /** Returns the lowest protection level to which the rule applies. */
    public ProtectionLevel level() {
        return level;
    }

    /** Returns the rule's numbers in safety.md. */
    public String ruleNumbers() {
        return ruleNumbers;
    }
}
