package dev.belay.decision.drill.plan;

import dev.belay.model.ServerName;
import dev.belay.model.WireName;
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
 * The schedule and latest results of automatic failover drills. A drill temporarily isolates one
 * server. Every server is tested once a month, with at most one drill per day.
 *
 * @param schedule empty if automatic drills are disabled
 * @param scheduleSetAt when the schedule was set. If that day's start time had already passed, the
 *     first drill waits for the next day.
 * @param lastDrills the latest drill of each server, including manual drills
 */
public record DrillPlan(
        @WireName("monthly") Optional<Schedule> schedule,
        @WireName("since") Instant scheduleSetAt,
        @WireName("last") List<LastDrill> lastDrills) {
    public static final DrillPlan EMPTY = new DrillPlan(Optional.empty(), Instant.EPOCH, List.of());

    /** How long after the scheduled time a drill may still start. */
    private static final Duration START_WINDOW = Duration.ofHours(1);

    /** How long to wait for a temporary obstacle to clear, such as a running disk sync. */
    private static final Duration MAX_POSTPONEMENT = Duration.ofMinutes(45);

    /**
     * The time at which drills start.
     *
     * @param zone a time zone ID such as Europe/Berlin
     * @param allowPowerOff whether fence agents may actually power servers off
     */
    public record Schedule(
            int hour, int minute, String zone, @WireName("mayBeOff") boolean allowPowerOff) {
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

        private ZonedDateTime latestOccurrence(Instant now) {
            var today = now.atZone(zoneId()).toLocalDate();
            var todaysOccurrence = today.atTime(hour, minute).atZone(zoneId());
            return todaysOccurrence.toInstant().isAfter(now)
                    ? today.minusDays(1).atTime(hour, minute).atZone(zoneId())
                    : todaysOccurrence;
        }
    }

    /**
     * The result of a drill, compared with its forecast. The constant names are stored and must not
     * change.
     */
    public enum Verdict {
        /** The drill is still running, or the node that monitored it has failed. */
        UNKNOWN,
        @WireName("AS_FORECAST")
        MATCHED_FORECAST,
        @WireName("OTHERWISE")
        DIFFERED_FROM_FORECAST,
        /** The server was not isolated, for example because a VM would have stayed down. */
        REFUSED
    }

    /**
     * The latest drill of a server.
     *
     * @param result a message for users, or empty if there is no result yet
     */
    public record LastDrill(
            ServerName server, Instant at, @WireName("course") Verdict verdict, String result) {
        public boolean needsAttention() {
            return verdict == Verdict.DIFFERED_FROM_FORECAST || verdict == Verdict.REFUSED;
        }
    }

    public DrillPlan {
        lastDrills = List.copyOf(lastDrills);
    }

    public Optional<LastDrill> lastDrillOf(ServerName server) {
        return lastDrills.stream().filter(drill -> drill.server().equals(server)).findFirst();
    }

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

    /**
     * Returns whether any drill could start now. This is a cheap check that needs no server list.
     */
    public boolean isWindowOpen(Instant now) {
        return currentWindowStart(now).isPresent();
    }

    /**
     * Returns when the current window for starting a drill opened. The result is empty if the
     * window has closed or a drill has already run in it.
     */
    private Optional<ZonedDateTime> currentWindowStart(Instant now) {
        return schedule.map(dailySchedule -> dailySchedule.latestOccurrence(now))
                .filter(windowStart -> now.isBefore(windowStart.toInstant().plus(START_WINDOW)))
                .filter(windowStart -> !windowStart.toInstant().isBefore(scheduleSetAt))
                .filter(windowStart ->
                        lastDrills.stream()
                                .map(LastDrill::at)
                                // Ignore timestamps in the future, which come from a wrong clock.
                                .filter(at -> !at.isAfter(now))
                                .noneMatch(at -> !at.isBefore(windowStart.toInstant())));
    }

    /**
     * Returns whether the server has had no drill for a month. A refused drill does not count, and
     * is retried after the drills of the other due servers.
     */
    private boolean isDue(ServerName server, ZonedDateTime windowStart) {
        return lastDrillOf(server)
                .filter(drill ->
                        drill.verdict() != Verdict.REFUSED
                                && !drill.at().isAfter(windowStart.toInstant()))
                .filter(drill ->
                        drill.at()
                                .atZone(windowStart.getZone())
                                .toLocalDate()
                                .plusMonths(1)
                                .isAfter(windowStart.toLocalDate()))
                .isEmpty();
    }

    /** Returns whether enough of today's window remains to retry a drill that cannot start now. */
    public boolean canPostpone(Instant now) {
        return schedule.filter(dailySchedule ->
                        now.isBefore(
                                dailySchedule
                                        .latestOccurrence(now)
                                        .toInstant()
                                        .plus(MAX_POSTPONEMENT)))
                .isPresent();
    }
}
