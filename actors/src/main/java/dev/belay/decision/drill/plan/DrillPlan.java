package dev.belay.decision.drill.plan;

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
 * @param monthly when they are; empty: nobody wants any
 * @param since when somebody wished so: whoever does that just after the time of day does not mean
 *     today
 * @param last the last drill of each server, also if a person began it
 */
public record DrillPlan(Optional<TimeOfDay> monthly, Instant since, List<Held> last) {
    public static final DrillPlan NEW = new DrillPlan(Optional.empty(), Instant.EPOCH, List.of());

    /** From the time of day on, for so long a drill may still begin. */
    private static final Duration WINDOW = Duration.ofHours(1);

    /** For so long Belay waits for a better moment, as when a disk is just being copied. */
    private static final Duration PATIENCE = Duration.ofMinutes(45);

    /**
     * When drills are.
     *
     * @param zone where it is that time, like Europe/Berlin
     * @param mayBeOff whether fence agents may switch servers off for real
     */
    public record TimeOfDay(int hour, int minute, String zone, boolean mayBeOff) {
        /** Whether there is such a time in such a place. */
        boolean exists() {
            try {
                var _ = LocalTime.of(hour, minute);
                var _ = place();
                return true;
            } catch (DateTimeException _) {
                return false;
            }
        }

        private ZoneId place() {
            return ZoneId.of(zone);
        }

        /** When it was this time last. */
        private ZonedDateTime before(Instant now) {
            var today = now.atZone(place()).toLocalDate();
            var at = today.atTime(hour, minute).atZone(place());
            return at.toInstant().isAfter(now)
                    ? today.minusDays(1).atTime(hour, minute).atZone(place())
                    : at;
        }
    }

    /** What became of a drill. */
    public enum Course {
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
    public record Held(ServerName server, Instant at, Course course, String result) {
        public boolean needsSomebody() {
            return course == Course.OTHERWISE || course == Course.REFUSED;
        }
    }

    public DrillPlan {
        last = List.copyOf(last);
    }

    public Optional<Held> of(ServerName server) {
        return last.stream().filter(held -> held.server().equals(server)).findFirst();
    }

    /**
     * Whose turn it is now; empty: nobody's.
     *
     * @param servers all that there are
     */
    public Optional<ServerName> turn(Instant now, Collection<ServerName> servers) {
        return begin(now)
                .flatMap(begin ->
                        servers.stream()
                                .filter(server -> isDue(server, begin))
                                .min(
                                        Comparator.comparing((ServerName server) ->
                                                        of(server)
                                                                .map(Held::at)
                                                                .orElse(Instant.MIN))
                                                .thenComparing(ServerName::value)));
    }

    /** Whether it may be a server's turn now, which is quickly said. */
    public boolean isTime(Instant now) {
        return begin(now).isPresent();
    }

    /** When the time of day began, if it is not over, and no drill has been since. */
    private Optional<ZonedDateTime> begin(Instant now) {
        return monthly.map(time -> time.before(now))
                .filter(begin -> now.isBefore(begin.toInstant().plus(WINDOW)))
                .filter(begin -> !begin.toInstant().isBefore(since))
                .filter(begin ->
                        last.stream()
                                .map(Held::at)
                                // What is to come was noted by a wrong clock.
                                .filter(at -> !at.isAfter(now))
                                .noneMatch(at -> !at.isBefore(begin.toInstant())));
    }

    /** A drill that was refused is tried again as soon as the others have had their turn. */
    private boolean isDue(ServerName server, ZonedDateTime begin) {
        return of(server)
                .filter(held ->
                        held.course() != Course.REFUSED && !held.at().isAfter(begin.toInstant()))
                .filter(held ->
                        held.at()
                                .atZone(begin.getZone())
                                .toLocalDate()
                                .plusMonths(1)
                                .isAfter(begin.toLocalDate()))
                .isEmpty();
    }

    /** Whether a drill that would be refused now may be tried again later on the same day. */
    public boolean mayWait(Instant now) {
        return monthly.filter(time -> now.isBefore(time.before(now).toInstant().plus(PATIENCE)))
                .isPresent();
    }
}
