package dev.belay.decision.status;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * One thing that is not as it should be: a cause, and not each of its symptoms.
 *
 * @param id names it as long as it lasts: {@code server/alpha}, say
 * @param since when it began, where that is known
 * @param title what is so, in a few words
 * @param explanation what is behind it, and what Belay does about it; sentences
 * @param remedy what somebody should do; empty: nothing
 * @param downVms VMs that should run, and do not for certain, because of it
 * @param unprotectedVms VMs that run, and whose next failure is not covered because of it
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
        @WireName("unprotected") List<VmName> unprotectedVms) {
    /** What it is about. */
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
        ALERTS
    }

    /** The more urgent ones come first. */
    public enum Urgency {
        /** VMs are down, and stay so until somebody does something. */
        NOW,
        /** Somebody has to do something before the next failure. */
        SOON,
        /** Nobody has to do anything: it mends itself, or somebody wants it so. */
        NONE
    }

    public Concern {
        downVms = List.copyOf(downVms);
        unprotectedVms = List.copyOf(unprotectedVms);
    }

    /** Returns a problem that needs attention but affects no VM. */
    public static Concern notice(String id, Kind kind, String title, String explanation, String remedy) {
        return new Concern(
                id, kind, Urgency.SOON, Optional.empty(), title, explanation, remedy, List.of(), List.of());
    }

    /** Returns the ID of the problem that a verification found the VM's copies to differ. */
    public static String copiesDifferId(VmName vm) {
        return "copies/" + vm;
    }

    public boolean needsAttention() {
        return urgency != Urgency.NONE;
    }

    /** Covers the seconds before anybody misses the server. */
    public static Concern drillInProgress(ServerName server) {
        return new Concern(
                "drilling/" + server,
                Kind.DRILL,
                Urgency.NONE,
                Optional.empty(),
                "A drill is in progress on %s".formatted(server),
                "The server is isolated for one minute and then rejoins automatically.",
                "",
                List.of(),
                List.of());
    }
}
