package dev.belay.decision.drill.plan;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Drills that Belay begins by itself, and how the last ones went. Each server has its turn once a
 * month, and on one day there is one drill at most.
 *
 * @param schedule when they are; empty: nobody wants any
 * @param scheduledAt when somebody wished so: whoever does that just after the time of day does not mean
 *     today
 * @param lastDrills the last drill of each server, also if a person began it
 */
public record DrillPlan(@WireName("monthly") Optional<TimeOfDay> schedule, @WireName("since") Instant scheduledAt, @WireName("last") List<LastDrill> lastDrills) {
    public static final DrillPlan EMPTY = new DrillPlan(Optional.empty(), Instant.EPOCH, List.of());

    /** From the time of day on, for so long a drill may still begin. */
    private static final Duration START_WINDOW = Duration.ofHours(1);

    /** For so long Belay waits for a better moment, as when a disk is just being copied. */
    private static final Duration MAX_POSTPONEMENT = Duration.ofMinutes(45);

    /**
     * When drills are.
     *
     * @param zone where it is that time, like Europe/Berlin
     * @param allowPowerOff whether fence agents may switch servers off for real
     */
    public record TimeOfDay(int hour, int minute, String zone, @WireName("mayBeOff") boolean allowPowerOff) {
        /** Whether there is such a time in such a place. */
        boolean hasValidTime() {
            try {
                var _ = LocalTime.of(hour, minute);
                var _ = zoneId();
                return true;
            } catch (DateTimeException _) {
                return false;
            }
        }

        private ZoneId zoneId() {
            return ZoneId.of(zone);
        }

        /** When it was this time last. */
        private ZonedDateTime latestOccurrence(Instant now) {
            var today = now.atZone(zoneId()).toLocalDate();
            var todaysOccurrence = today.atTime(hour, minute).atZone(zoneId());
            return todaysOccurrence.toInstant().isAfter(now)
                    ? today.minusDays(1).atTime(hour, minute).atZone(zoneId())
                    : todaysOccurrence;
        }
    }

    /** What became of a drill. */
    public enum Verdict {
        /** The drill goes on, or the node that watched it has died. */
        UNKNOWN,
        AS_FORECAST,
        OTHERWISE,
        /** The server was not cut off, as a VM would have stayed down, say. */
        REFUSED
    }

    /**
     * The last drill of a server.
     *
     * @param result a sentence for people; empty: nothing is known yet
     */
    public record LastDrill(ServerName server, Instant at, @WireName("course") Verdict verdict, String result) {
        public boolean needsAttention() {
            return verdict == Verdict.OTHERWISE || verdict == Verdict.REFUSED;
        }
    }

    public DrillPlan {
        lastDrills = List.copyOf(lastDrills);
    }

    public Optional<LastDrill> lastDrillOf(ServerName server) {
        return lastDrills.stream().filter(drill -> drill.server().equals(server)).findFirst();
    }

    /**
     * Whose turn it is now; empty: nobody's.
     *
     * @param servers all that there are
     */
    public Optional<ServerName> dueServer(Instant now, Collection<ServerName> servers) {
        return currentWindowStart(now)
                .flatMap(windowStart ->
                        servers.stream()
                                .filter(server -> isDue(server, windowStart))
                                .min(
                                        Comparator.comparing((ServerName server) ->
                                                        lastDrillOf(server)
                                                                .map(LastDrill::at)
                                                                .orElse(Instant.MIN))
                                                .thenComparing(ServerName::value)));
    }

    /** Whether it may be a server's turn now, which is quickly said. */
    public boolean isWindowOpen(Instant now) {
        return currentWindowStart(now).isPresent();
    }

    /** When the time of day began, if it is not over, and no drill has been since. */
    private Optional<ZonedDateTime> currentWindowStart(Instant now) {
        return schedule.map(time -> time.latestOccurrence(now))
                .filter(windowStart -> now.isBefore(windowStart.toInstant().plus(START_WINDOW)))
                .filter(windowStart -> !windowStart.toInstant().isBefore(scheduledAt))
                .filter(windowStart ->
                        lastDrills.stream()
                                .map(LastDrill::at)
                                // What is to come was noted by a wrong clock.
                                .filter(at -> !at.isAfter(now))
                                .noneMatch(at -> !at.isBefore(windowStart.toInstant())));
    }

    /** A drill that was refused is tried again as soon as the others have had their turn. */
    private boolean isDue(ServerName server, ZonedDateTime windowStart) {
        return lastDrillOf(server)
                .filter(drill ->
                        drill.verdict() != Verdict.REFUSED && !drill.at().isAfter(windowStart.toInstant()))
                .filter(drill ->
                        drill.at()
                                .atZone(windowStart.getZone())
                                .toLocalDate()
                                .plusMonths(1)
                                .isAfter(windowStart.toLocalDate()))
                .isEmpty();
    }

    /** Whether a drill that would be refused now may be tried again later on the same day. */
    public boolean canPostpone(Instant now) {
        return schedule.filter(time -> now.isBefore(time.latestOccurrence(now).toInstant().plus(MAX_POSTPONEMENT)))
                .isPresent();
    }
}
