package dev.belay.explore;

import dev.belay.model.ProtectionLevel;
import java.util.EnumSet;
import java.util.Set;

/**
 * What keeps two copies of a VM from being active, and can be taken away to see what then happens.
 * Where a rule lives in a decision it is not switched there: what is around the decision stops
 * doing its part.
 */
public enum Rule {
    /** The journal stores an event whose sequence number is taken. */
    TEST_AND_SET("1, 4"),
    /** Actions go out before the journal has stored what they follow from. */
    STORE_FIRST("4"),
    /** The journal checks no guards across persistence ids. */
    GUARDS("3"),
    /** A start that failed is called cleared away although nothing was ended. */
    CLEAR_FAILED_STARTS("6"),
    /** An end that could not be carried out is called done. */
    END_BEFORE_GONE("6"),
    /** Leases are granted from what a granter remembers. */
    FRESH_GRANTS("8"),
    /** A lease counts from when its grant arrived, not from when it was asked for. */
    LEASE_FROM_SENDING("8"),
    /** The leash does nothing at its deadline. */
    LEASH("9"),
    /** A grant extends the leashes of every incarnation. */
    LEASH_BY_INCARNATION("9"),
    /** A process of the node that adopts a replica gives it a whole lease. */
    ADOPTION_EXTENDS_NOTHING("9"),
    /** Output stays open without a grant. */
    GATE("10"),
    /** A start does not look whether the lease is live, and arms the leash afresh. */
    LEASE_BEFORE_START("11"),
    /** The node passes on orders for any incarnation. */
    RIGHT_INCARNATION("1, 11"),
    /** A lease is called waited out at once. */
    WAIT_FOR_THE_LEASE("13"),
    /** A lease is waited out without the margin for clocks that run apart. */
    MARGIN("13"),
    /**
     * An arbiter waits out a server's lease by its own lease terms, and not by those that the
     * journal keeps with that server.
     */
    TERMS_OF_THE_SERVER("13"),
    /** The waiter counts from its suspicion, not from when the journal stored the fencing. */
    WAIT_FROM_THE_COMMIT("13"),
    /** The fence agent's word counts before the server is confirmed to be off. */
    SEEN_OFF("15"),
    /** What was waited out for one doubt about a server proves the next. */
    DOUBTS_HAVE_NUMBERS("13"),
    /** A server is fenced at the end of a doubt although its arbiter has heard it meanwhile. */
    HEARD_ENDS_DOUBT("13"),
    /** What a leash has paused goes on when somebody continues it, and nothing makes it mute. */
    STAYS_PAUSED("9"),
    /** A doubted server gets leases and rights. */
    DOUBT_REFUSES("13"),
    /** A server is fenced although most of them vanished at once. */
    FREEZE("16"),
    /** What was begun on a server is forgotten with the node's process. */
    FLOOR_ON_DISK("19"),
    /** That an incarnation was declared clean is forgotten with the node's process. */
    CLEAN_ON_DISK("1"),
    /** A node says that it is clean before it has ended everything. */
    CLEAN_BEFORE_SUCCESSION("1"),
    /** A shared disk is written without its lock. */
    DISK_LOCK("21"),
    /** Not a rule, an assumption: the fence agent tells the truth. */
    HONEST_AGENT("15"),
    /**
     * A primary without its secondary goes on by itself, or acknowledges what its copy lacks,
     * before the journal says so.
     */
    HELD_FOR_THE_SECOND("2", ProtectionLevel.SYSTEM),
    /** A guest whose disk fails goes on over its copy before the journal has outdated that disk. */
    OWN_DISK_OUTDATED_FIRST("2", ProtectionLevel.COMPONENT),
    /** A guest that left its own disk is back on it with the next process of its node. */
    OWN_DISK_STAYS_OUT("2", ProtectionLevel.COMPONENT),
    /** Two are said to be in lockstep before the second one's disks are filled. */
    LEG_IN_AFTER_SYNC("2, 22", ProtectionLevel.SYSTEM),
    /** A wrong arbiter: both of a pair are told to go on alone. */
    ONE_GOES_ON("5", ProtectionLevel.SYSTEM),
    /** The arbiter takes the loser's disk to be as good as the winner's. */
    WINNERS_LEG_ONLY("5", ProtectionLevel.SYSTEM),
    /** A replica goes on alone without a live lease, and its leash is armed afresh. */
    LEASE_BEFORE_SOLO("11", ProtectionLevel.SYSTEM),
    /** In lockstep no lease, leash or gate counts. */
    LEASH_IN_LOCKSTEP("14, 22", ProtectionLevel.SYSTEM),
    /** A lease that is over counts as the end of a half that may live by the other one's word. */
    LEASE_PROOF_OF_A_PAIR("14", ProtectionLevel.SYSTEM),
    /** A half that its leash has paused goes on by its partner's word. */
    WOKEN_BY_THE_QUORUM("14", ProtectionLevel.SYSTEM),
    /** A half that was paused goes on as if nothing had been. */
    WAKES_MUTE("10", ProtectionLevel.SYSTEM),
    /** What a second one wrote before its overlays were written back is forgotten. */
    OVERLAYS_ARE_DISK("18", ProtectionLevel.SYSTEM),
    /** The loser still reaches the disk of the second one that took over. */
    LOCKED_OUT("19", ProtectionLevel.SYSTEM),
    /** After both were lost and one started, the other's disk still counts as up to date. */
    ONE_LEG_AFTER_A_START("20", ProtectionLevel.SYSTEM),
    /** A second one is told to take over although lockstep was never stored. */
    LOCKSTEP_BEFORE_PROMOTION("22", ProtectionLevel.SYSTEM),
    /** The second one's word that it is in lockstep is taken as given when it is asked for. */
    SEEN_AT_BOTH("22", ProtectionLevel.SYSTEM),
    /** IPv6, which COLO does not hold back, gets out of a primary. */
    ONLY_IPV4("23", ProtectionLevel.SYSTEM),
    /** A loser is ended by COLO's own clean-up with its output open: what it held gets out. */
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

    /** Whether it matters for a copy of disks without a guest, too. */
    public boolean appliesToMirrors() {
        return MIRROR_RULES.contains(this);
    }

    /** From which on it matters. */
    public ProtectionLevel level() {
        return level;
    }

    /** In safety.md. */
    public String ruleNumbers() {
        return ruleNumbers;
    }
}
