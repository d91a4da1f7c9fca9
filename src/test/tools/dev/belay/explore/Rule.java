package dev.belay.explore;

import dev.belay.model.spec.ProtectionLevel;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Set;

/**
 * The safety rules (see safety.md) that Belay's model checker can disable, to show that each rule
 * is necessary. Each constant's comment describes what happens <em>without</em> the rule. A
 * constant's first argument is the fixed label that saved traces and command lines use. The second
 * lists the rule's sections in safety.md. Disabling a rule changes only the model, never the
 * production code.
 *
 * <p>A replica is a VM's process on one server. When a pair of replicas splits, the winner
 * continues alone ("solo") and the loser is killed. A replica vouches for its peer by confirming
 * that both still run in lockstep, which extends the peer's watchdog deadline.
 */
public enum Rule {
    /** The journal accepts an event with a sequence number that is already used. */
    UNIQUE_SEQUENCE_NUMBERS("TEST_AND_SET", "1, 4"),
    /** Actions are sent before their events are committed. */
    COMMIT_BEFORE_ACTIONS("STORE_FIRST", "4"),
    /** The journal does not check an event's preconditions on other entities. */
    JOURNAL_CHECKS_PRECONDITIONS("GUARDS", "3"),
    /** A failed start is reported although its process has not been terminated. */
    TERMINATE_FAILED_STARTS("CLEAR_FAILED_STARTS", "6"),
    /** A failed termination is reported as successful. */
    VERIFY_TERMINATION("END_BEFORE_GONE", "6"),
    /** Leases are granted from cached state. */
    GRANT_FROM_CURRENT_STATE("FRESH_GRANTS", "8"),
    /** A lease starts when the grant arrives, instead of when the request was sent. */
    LEASE_STARTS_AT_REQUEST("LEASE_FROM_SENDING", "8"),
    /** The watchdog does nothing at its deadline. */
    WATCHDOG("LEASH", "9"),
    /** A lease renewal extends the watchdog deadlines of all incarnations. */
    WATCHDOG_PER_INCARNATION("LEASH_BY_INCARNATION", "9"),
    /** A restarted node process gives a full lease to each replica that it finds running. */
    REATTACH_KEEPS_DEADLINE("ADOPTION_EXTENDS_NOTHING", "9"),
    /** The packet filter passes guest output without a valid lease. */
    PACKET_FILTER("GATE", "10"),
    /** A replica starts without a lease check, and gets a new watchdog deadline. */
    LEASE_BEFORE_START("LEASE_BEFORE_START", "11"),
    /** The node accepts start commands for any incarnation. */
    START_CHECKS_INCARNATION("RIGHT_INCARNATION", "1, 11"),
    /** A lease is treated as expired immediately. */
    WAIT_FOR_LEASE_EXPIRY("WAIT_FOR_THE_LEASE", "13"),
    /** The wait for a lease to expire omits the margin for clock drift. */
    CLOCK_DRIFT_MARGIN("MARGIN", "13"),
    /** The node that fences a server waits for its own lease duration, instead of that server's. */
    USE_FENCED_SERVER_LEASE_DURATION("TERMS_OF_THE_SERVER", "13"),
    /** The wait for lease expiry starts before the suspicion of a server is committed. */
    COMMIT_SUSPICION_BEFORE_WAIT("WAIT_FROM_THE_COMMIT", "13"),
    /** The fence agent's reply is trusted before the server is confirmed to be off. */
    VERIFY_POWER_OFF("SEEN_OFF", "15"),
    /**
     * Time spent waiting during an earlier suspicion of a server counts toward the next suspicion.
     */
    SEPARATE_WAIT_PER_SUSPICION("DOUBTS_HAVE_NUMBERS", "13"),
    /** A suspect server is fenced even if it has responded in the meantime. */
    RESPONSE_CLEARS_SUSPICION("HEARD_ENDS_DOUBT", "13"),
    /**
     * A signal can resume a process that the watchdog paused, and that process can then send
     * output.
     */
    WATCHDOG_PAUSE_SURVIVES_SIGNALS("STAYS_PAUSED", "9"),
    /** A suspect server can still renew its lease and be assigned VMs. */
    NO_LEASES_OR_VMS_FOR_SUSPECTS("DOUBT_REFUSES", "13"),
    /** Servers are fenced even if most of them became unreachable together. */
    NO_MASS_FENCING("FREEZE", "16"),
    /**
     * The epoch floor, the highest epoch that the server has started, is lost when the node process
     * exits.
     */
    PERSIST_EPOCH_FLOOR("FLOOR_ON_DISK", "19"),
    /** The record that an incarnation was cleaned up is lost when the node process exits. */
    PERSIST_CLEANUP("CLEAN_ON_DISK", "1"),
    /** A node reports its cleanup as complete before it has terminated all replicas. */
    FINISH_CLEANUP_BEFORE_REPORT("CLEAN_BEFORE_SUCCESSION", "1"),
    /** A shared disk is written without its lock. */
    DISK_LOCK("DISK_LOCK", "21"),
    /** Lease expiry is taken as proof that a replica on the only disk copy has stopped. */
    NO_LEASE_PROOF_FOR_ONLY_COPY("LEASE_PROOF_OF_ONLY_COPY", "34"),
    /** A server exempts its replicas from the lease by itself, after it has lost quorum. */
    EXEMPT_ONLY_ON_COMMAND("EXEMPT_ONLY_ON_COMMAND", "34"),
    /** A fenced server rejoins without killing the replicas that are exempt from its lease. */
    EXEMPTION_ENDS_WITH_INCARNATION("EXEMPTION_ENDS_WITH_INCARNATION", "1, 34"),
    /** A replica stays exempt from the lease after it has synced a second copy. */
    REARM_BEFORE_SECOND_COPY("REARM_BEFORE_SECOND_COPY", "34"),
    /** An exemption ends without a lease, and the new deadline counts from the present time. */
    REARM_FROM_LEASE("REARM_FROM_LEASE", "34"),
    /** A delayed command exempts a replica that has since synced a second copy. */
    REJECT_DELAYED_EXEMPTION("REJECT_DELAYED_EXEMPTION", "34"),
    /** A restarted node process forgets which exemption commands are outdated. */
    PERSIST_LAST_SYNC("PERSIST_LAST_SYNC", "34"),
    /** Only the node process ends the pause of a replica that keeps a shared disk locked. */
    WATCHDOG_LIMITS_PAUSE("PAUSE_LIMIT", "9"),
    /** The epoch file beside a shared disk cannot be read. */
    EPOCH_FILE("EPOCH_FILE", "21"),
    /** A migration target writes the epoch file before the migration is committed. */
    EPOCH_FILE_AFTER_COMMIT("EPOCH_FILE_AFTER_COMMIT", "21"),
    /**
     * The fence agent may falsely report a server as off. This rule is an assumption, which Belay
     * cannot enforce.
     */
    RELIABLE_FENCE_AGENT("HONEST_AGENT", "15"),
    /**
     * A primary that loses its secondary continues, or acknowledges unreplicated writes, before the
     * journal allows it.
     */
    PRIMARY_WAITS_AFTER_PEER_LOSS("HELD_FOR_THE_SECOND", "2", ProtectionLevel.SYSTEM),
    /**
     * A guest whose local disk fails continues on its mirror before the journal marks the local
     * disk outdated.
     */
    MARK_FAILED_DISK_OUTDATED_FIRST("OWN_DISK_OUTDATED_FIRST", "2", ProtectionLevel.COMPONENT),
    /** A guest returns to its outdated local disk when the node process restarts. */
    OUTDATED_DISK_STAYS_UNUSED("OWN_DISK_STAYS_OUT", "2", ProtectionLevel.COMPONENT),
    /** A VM starts from an outdated copy without proof that its last replica has terminated. */
    PROOF_BEFORE_OUTDATED_COPY("PROOF_BEFORE_OUTDATED_COPY", "35", ProtectionLevel.COMPONENT),
    /** A resync writes to an outdated copy that still counts as complete. */
    INCOMPLETE_BEFORE_WRITE("INCOMPLETE_BEFORE_WRITE", "35", ProtectionLevel.COMPONENT),
    /** After a start from an outdated copy, the newer copy is reused as a sync target. */
    DISOWN_OTHER_COPIES("DISOWN_OTHER_COPIES", "35", ProtectionLevel.COMPONENT),
    /** A short file is enlarged before it is judged. */
    JUDGE_BEFORE_ENLARGING("JUDGE_BEFORE_ENLARGING", "46", ProtectionLevel.COMPONENT),
    /** A stamp passes if it has the last epoch, whatever its counter. */
    COUNTER_WITHIN_EPOCH("COUNTER_WITHIN_EPOCH", "46", ProtectionLevel.COMPONENT),
    /** A rollback is noticed only if a reachable peer has later writes. */
    JUDGE_WITHOUT_PEER("JUDGE_WITHOUT_PEER", "46", ProtectionLevel.COMPONENT),
    /** The expected counter is raised before the stamp is durable. */
    STAMP_BEFORE_COUNTER("STAMP_BEFORE_COUNTER", "46", ProtectionLevel.COMPONENT),
    /** A copy without a stamp passes as that of an earlier release. */
    LOST_STAMP_IS_DAMAGE("LOST_STAMP_IS_DAMAGE", "46", ProtectionLevel.COMPONENT),
    /** A refused start is reported as if the guest may have run. */
    REFUSAL_OUTDATES_NOTHING("REFUSAL_OUTDATES_NOTHING", "47", ProtectionLevel.COMPONENT),
    /** A damaged copy no longer counts as up to date, even if it is the last one. */
    VERDICTS_OUTDATE_NOTHING("VERDICTS_OUTDATE_NOTHING", "47", ProtectionLevel.COMPONENT),
    /** A sync from a suspect source overwrites its target in place. */
    COMPARE_SUSPECT_SOURCE("COMPARE_SUSPECT_SOURCE", "47", ProtectionLevel.COMPONENT),
    /** A start from a suspect copy ends the suspicion. */
    SUSPICION_SURVIVES_RESTART("SUSPICION_SURVIVES_RESTART", "46", ProtectionLevel.COMPONENT),
    /** A suspect copy starts only while the other copy can be judged. */
    NO_WAIT_FOR_VERDICTS("NO_WAIT_FOR_VERDICTS", "47", ProtectionLevel.COMPONENT),
    /** Lockstep is reported before the secondary's disks are synced. */
    DISK_SYNC_BEFORE_LOCKSTEP("LEG_IN_AFTER_SYNC", "2, 22", ProtectionLevel.SYSTEM),
    /** The VM's supervisor lets both replicas of a pair continue alone. */
    SINGLE_WINNER("ONE_GOES_ON", "5", ProtectionLevel.SYSTEM),
    /** The loser's disk copy still counts as up to date. */
    MARK_LOSER_DISK_OUTDATED("WINNERS_LEG_ONLY", "5", ProtectionLevel.SYSTEM),
    /** A replica continues alone without a valid lease, and gets a new watchdog deadline. */
    LEASE_BEFORE_SOLO("LEASE_BEFORE_SOLO", "11", ProtectionLevel.SYSTEM),
    /** Lockstep replicas ignore the lease, the watchdog and the packet filter. */
    ENFORCE_LEASE_IN_LOCKSTEP("LEASH_IN_LOCKSTEP", "14, 22", ProtectionLevel.SYSTEM),
    /**
     * Lease expiry is taken as proof that a lockstep replica has stopped. In fact, the replica
     * keeps running while its peer vouches for it.
     */
    NO_LEASE_PROOF_IN_LOCKSTEP("LEASE_PROOF_OF_A_PAIR", "14", ProtectionLevel.SYSTEM),
    /** A replica that the watchdog paused resumes when its peer vouches for it. */
    RESUME_REQUIRES_LEASE("WOKEN_BY_THE_QUORUM", "14", ProtectionLevel.SYSTEM),
    /** A paused lockstep replica resumes without its output being blocked. */
    BLOCK_OUTPUT_BEFORE_RESUME("WAKES_MUTE", "10", ProtectionLevel.SYSTEM),
    /** A secondary's writes are lost if they have not been merged from its overlays. */
    KEEP_UNMERGED_OVERLAYS("OVERLAYS_ARE_DISK", "18", ProtectionLevel.SYSTEM),
    /** The loser can still write to the disk of the secondary that took over. */
    BLOCK_LOSER_WRITES("LOCKED_OUT", "19", ProtectionLevel.SYSTEM),
    /**
     * After both replicas are lost and the VM restarts on one server, the other server's disk copy
     * still counts as up to date.
     */
    MARK_PEER_DISK_OUTDATED_ON_RESTART("ONE_LEG_AFTER_A_START", "20", ProtectionLevel.SYSTEM),
    /** A secondary takes over although lockstep was never committed. */
    LOCKSTEP_BEFORE_PROMOTION("LOCKSTEP_BEFORE_PROMOTION", "22", ProtectionLevel.SYSTEM),
    /** The secondary confirms lockstep without checking. */
    SECONDARY_VERIFIES_LOCKSTEP("SEEN_AT_BOTH", "22", ProtectionLevel.SYSTEM),
    /** A primary sends traffic that bypasses the relay. */
    ALL_OUTPUT_HELD("ONLY_IPV4", "23", ProtectionLevel.SYSTEM),
    /**
     * A loser is terminated without blocking its output first, so COLO releases its buffered
     * packets.
     */
    BLOCK_OUTPUT_BEFORE_TERMINATION("SILENT_END", "23", ProtectionLevel.SYSTEM);

    private static final Set<Rule> MIRROR_RULES =
            EnumSet.of(
                    PRIMARY_WAITS_AFTER_PEER_LOSS,
                    MARK_FAILED_DISK_OUTDATED_FIRST,
                    OUTDATED_DISK_STAYS_UNUSED,
                    DISK_SYNC_BEFORE_LOCKSTEP,
                    MARK_LOSER_DISK_OUTDATED,
                    BLOCK_LOSER_WRITES,
                    MARK_PEER_DISK_OUTDATED_ON_RESTART,
                    SECONDARY_VERIFIES_LOCKSTEP);

    private final String label;

    private final String safetyDocSections;
    private final ProtectionLevel minLevel;

    Rule(String label, String safetyDocSections) {
        this(label, safetyDocSections, ProtectionLevel.RESTART);
    }

    Rule(String label, String safetyDocSections, ProtectionLevel minLevel) {
        this.label = label;
        this.safetyDocSections = safetyDocSections;
        this.minLevel = minLevel;
    }

    /** Returns the rule with this label, ignoring case and treating hyphens as underscores. */
    static Rule parse(String text) {
        return Arrays.stream(values())
                .filter(rule -> rule.label.equalsIgnoreCase(text.replace('-', '_')))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("Unknown rule '" + text + "'"));
    }

    /** Returns whether the rule also applies to mirrored disks without lockstep. */
    public boolean appliesToMirrors() {
        return MIRROR_RULES.contains(this);
    }

    /** Returns whether the rule matters only if disk copies can be damaged. */
    boolean concernsDamage() {
        return Set.of("46", "47").contains(safetyDocSections);
    }

    /** Returns the lowest protection level to which the rule applies. */
    public ProtectionLevel minLevel() {
        return minLevel;
    }

    public String safetyDocSections() {
        return safetyDocSections;
    }

    @Override
    public String toString() {
        return label;
    }
}
