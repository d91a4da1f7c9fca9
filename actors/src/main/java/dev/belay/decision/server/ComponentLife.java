package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What is told of the parts that one sensor looks at. It counts looks, not time, so a machine that
 * stood still does not take its parts for bad.
 *
 * <p>Bad news is told soon, and good news late: a part is well again after {@value #GOOD_LOOKS}
 * good looks in a row, and after twice as many with each relapse. What cannot be seen is neither: a
 * part that was sick stays so until it is seen to be well, or is gone for as long.
 *
 * @param mostLooks good ones in a row after which a part is trusted, however often it failed
 */
public record ComponentLife(List<Part> parts, long mostLooks) {
    static final ComponentLife NEW = trusting(Long.MAX_VALUE);

    static final int GOOD_LOOKS = 30;
    static final int MOST_DOUBLINGS = 5;

    /** A sensor that is late now and then is none that is missing. */
    static final int UNSEEN_LOOKS = 4;

    /** One input that was read wrongly is no heat. */
    static final int HOT_LOOKS = 3;

    public ComponentLife {
        parts = List.copyOf(parts);
    }

    /** Of parts that nobody has seen yet. */
    public static ComponentLife trusting(long mostLooks) {
        return new ComponentLife(List.of(), mostLooks);
    }

    /**
     * One part.
     *
     * @param worse looks in a row that were worse than what is told
     * @param good looks in a row that were better than what is told, or as good as can be
     * @param bouts how often it got sick, lately
     */
    record Part(Component told, int worse, int good, int bouts) {
        static Part first(Component seen) {
            return new Part(seen, 0, 0, seen.isSick() ? 1 : 0);
        }

        Part after(Component seen, long mostLooks) {
            if (seen.health() == Health.UNKNOWN && told.isSick()) {
                return this;
            }
            int change = seen.health().compareTo(told.health());
            if (change > 0) {
                return worse + 1 < patience(seen)
                        ? new Part(told, worse + 1, 0, bouts)
                        : tell(seen);
            }
            if (change < 0) {
                return told.isSick() && good + 1 < goodLooks(mostLooks)
                        ? new Part(told, 0, good + 1, bouts)
                        : tell(seen);
            }
            // A disk that is well may warn that it fills up, and stop that. Other reasons have
            // figures that change with each look, which is no news.
            var next = seen.kind() == Kind.DISK ? seen : told;
            return told.health() == Health.HEALTHY ? well(next) : new Part(told, 0, 0, bouts);
        }

        private Part tell(Component seen) {
            boolean fellSick = seen.isSick() && !told.isSick();
            return new Part(seen, 0, 0, fellSick ? bouts + 1 : bouts);
        }

        /** After long enough what was before does not count any more. */
        private Part well(Component next) {
            return good + 1 < GOOD_LOOKS << MOST_DOUBLINGS
                    ? new Part(next, 0, good + 1, bouts)
                    : new Part(next, 0, 0, 0);
        }

        /** Not to be seen any more: it was taken out, say. */
        Optional<Part> afterAbsence(long mostLooks) {
            return !told.isSick() || good + 1 >= goodLooks(mostLooks)
                    ? Optional.empty()
                    : Optional.of(new Part(told, 0, good + 1, bouts));
        }

        private long goodLooks(long mostLooks) {
            long looks = (long) GOOD_LOOKS << Math.clamp(bouts - 1L, 0, MOST_DOUBLINGS);
            return Math.min(looks, Math.max(GOOD_LOOKS, mostLooks));
        }

        private static int patience(Component seen) {
            if (seen.health() == Health.UNKNOWN) {
                return UNSEEN_LOOKS;
            }
            return seen.kind() == Kind.TEMPERATURE ? HOT_LOOKS : 1;
        }
    }

    public List<Component> told() {
        return parts.stream().map(Part::told).toList();
    }

    /** All parts that the sensor saw at once. */
    public ComponentLife seen(List<Component> components) {
        var next = new ArrayList<Part>();
        for (var component : components) {
            next.add(
                    part(component)
                            .map(part -> part.after(component, mostLooks))
                            .orElseGet(() -> Part.first(component)));
        }
        parts.stream()
                .filter(part -> components.stream().noneMatch(part.told()::isSame))
                .flatMap(part -> part.afterAbsence(mostLooks).stream())
                .forEach(next::add);
        return new ComponentLife(next, mostLooks);
    }

    private Optional<Part> part(Component component) {
        return parts.stream().filter(part -> part.told().isSame(component)).findFirst();
    }

    /**
     * The sensor has not answered yet. A disk whose sensor waits hangs itself.
     *
     * @param looks that went unanswered in a row
     */
    public ComponentLife unanswered(int looks) {
        return new ComponentLife(
                parts.stream()
                        .map(part -> part.after(unanswered(part.told(), looks), mostLooks))
                        .toList(),
                mostLooks);
    }

    private static Component unanswered(Component told, int looks) {
        boolean hangs = told.kind() == Kind.DISK && looks >= UNSEEN_LOOKS;
        return new Component(
                told.kind(),
                told.name(),
                hangs ? Health.FAILED : Health.UNKNOWN,
                hangs ? "not responding" : "the sensor is not responding");
    }
}
