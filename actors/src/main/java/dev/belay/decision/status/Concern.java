package dev.belay.decision.status;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A problem in the cluster, as shown to operators. There is one concern per root cause, not per
 * symptom.
 *
 * @param id an identifier such as {@code server/alpha}, which stays the same while the problem
 *     lasts
 * @param explanation the cause and what Belay is doing about it, in full sentences
 * @param remedy what the operator should do, or empty if no action is needed
 * @param downVms the affected VMs that are or may be down
 * @param unprotectedVms the affected VMs that are running but not protected against another failure
 * @param planned whether an operator's work causes it, such as a drill, a migration or a reboot
 */
public record Concern(
        String id,
        Kind kind,
        Urgency urgency,
        Optional<Instant> since,
        String title,
        @WireName("why") String explanation,
        @WireName("todo") String remedy,
        @WireName("down") List<VmName> downVms,
        @WireName("unprotected") List<VmName> unprotectedVms,
        boolean planned) {
    public static final String DRILL_ID_PREFIX = "drilling/";

    /** Begins the ID of the notice that a health check has restarted a VM. */
    public static final String RESTART_ID_PREFIX = "restarted/";

    /** Begins the ID of a concern about the condition of the VMs that it lists. */
    public static final String VM_ID_PREFIX = "vm/";

    /**
     * The subject of a problem. {@code VOTES} refers to the quorum, and {@code DISARMED} to
     * disabled automatic failover.
     */
    public enum Kind {
        VOTES,
        DISARMED,
        SERVER,
        WITNESS,
        COMPONENT,
        NETWORK,
        CLOCK,
        FENCE_AGENT,
        ACCESS,
        DRILL,
        BACKUP,
        VM,
        ALERTS,
        SITE
    }

    /** Declared from most to least urgent. */
    public enum Urgency {
        /** VMs are down until an operator acts. */
        NOW,
        /** An operator must act before the next failure. */
        SOON,
        /** No action is needed, because the problem resolves itself or is intentional. */
        NONE
    }

    public Concern {
        downVms = List.copyOf(downVms);
        unprotectedVms = List.copyOf(unprotectedVms);
    }

    public Concern(
            String id,
            Kind kind,
            Urgency urgency,
            Optional<Instant> since,
            String title,
            String explanation,
            String remedy,
            List<VmName> downVms,
            List<VmName> unprotectedVms) {
        this(id, kind, urgency, since, title, explanation, remedy, downVms, unprotectedVms, false);
    }

    public Concern asPlanned(Urgency newUrgency) {
        return new Concern(
                id,
                kind,
                newUrgency,
                since,
                title,
                explanation,
                newUrgency == Urgency.NONE && needsAttention() ? "" : remedy,
                downVms,
                unprotectedVms,
                true);
    }

    public Concern withText(String newTitle, String newExplanation) {
        return new Concern(
                id,
                kind,
                urgency,
                since,
                newTitle,
                newExplanation,
                remedy,
                downVms,
                unprotectedVms,
                planned);
    }

    public List<VmName> affectedVms() {
        return Stream.concat(downVms.stream(), unprotectedVms.stream()).toList();
    }

    /** Returns a concern that needs attention but affects no VM. */
    public static Concern notice(
            String id, Kind kind, String title, String explanation, String remedy) {
        return new Concern(
                id,
                kind,
                Urgency.SOON,
                Optional.empty(),
                title,
                explanation,
                remedy,
                List.of(),
                List.of());
    }

    /** Returns the ID of the concern that is raised when a VM's disk copies differ. */
    public static String diskMismatchId(VmName vm) {
        return "copies/" + vm;
    }

    /** Returns the ID of the concern that is raised when a VM in lockstep stalls repeatedly. */
    public static String stallsId(VmName vm) {
        return "stalls/" + vm;
    }

    public boolean needsAttention() {
        return urgency != Urgency.NONE;
    }

    /**
     * Returns the concern that is shown in the first seconds of a failover drill, before the
     * cluster detects that the server has been isolated.
     */
    public static Concern drillInProgress(ServerName server) {
        return new Concern(
                DRILL_ID_PREFIX + server,
                Kind.DRILL,
                Urgency.NONE,
                Optional.empty(),
                "A drill is in progress on %s".formatted(server),
                "The server is isolated for one minute and then rejoins automatically.",
                "",
                List.of(),
                List.of(),
                true);
    }
}
