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
 * <p>Bad news is told soon, and good news late: a part is well again after {@value #RECOVERY_POLLS}
 * good looks in a row, and after twice as many with each relapse. What cannot be seen is neither: a
 * part that was sick stays so until it is seen to be well, or is gone for as long.
 *
 * @param maxRecoveryPolls good ones in a row after which a part is trusted, however often it failed
 */
public record ComponentStateMachine(List<TrackedComponent> trackedComponents, long maxRecoveryPolls) {
    static final ComponentStateMachine INITIAL = withMaxRecoveryPolls(Long.MAX_VALUE);

    static final int RECOVERY_POLLS = 30;
    static final int MAX_DOUBLINGS = 5;

    /** A sensor that is late now and then is none that is missing. */
    static final int MISSED_POLLS_THRESHOLD = 4;

    /** One input that was read wrongly is no heat. */
    static final int HOT_POLLS_THRESHOLD = 3;

    public ComponentStateMachine {
        trackedComponents = List.copyOf(trackedComponents);
    }

    /** Of parts that nobody has seen yet. */
    public static ComponentStateMachine withMaxRecoveryPolls(long maxRecoveryPolls) {
        return new ComponentStateMachine(List.of(), maxRecoveryPolls);
    }

    /**
     * One part.
     *
     * @param worsePolls looks in a row that were worse than what is told
     * @param goodPolls looks in a row that were better than what is told, or as good as can be
     * @param recentFailures how often it got sick, lately
     */
    record TrackedComponent(Component reported, int worsePolls, int goodPolls, int recentFailures) {
        static TrackedComponent initial(Component reading) {
            return new TrackedComponent(reading, 0, 0, reading.isSick() ? 1 : 0);
        }

        TrackedComponent afterReading(Component reading, long maxRecoveryPolls) {
            if (reading.health() == Health.UNKNOWN && reported.isSick()) {
                return this;
            }
            int change = reading.health().compareTo(reported.health());
            if (change > 0) {
                return worsePolls + 1 < requiredBadPolls(reading)
                        ? new TrackedComponent(reported, worsePolls + 1, 0, recentFailures)
                        : report(reading);
            }
            if (change < 0) {
                return reported.isSick() && goodPolls + 1 < requiredGoodPolls(maxRecoveryPolls)
                        ? new TrackedComponent(reported, 0, goodPolls + 1, recentFailures)
                        : report(reading);
            }
            // A disk that is well may warn that it fills up, and stop that. Other reasons have
            // figures that change with each look, which is no news.
            var next = reading.kind() == Kind.DISK ? reading : reported;
            return reported.health() == Health.HEALTHY ? afterHealthyPoll(next) : new TrackedComponent(reported, 0, 0, recentFailures);
        }

        private TrackedComponent report(Component reading) {
            boolean becameUnhealthy = reading.isSick() && !reported.isSick();
            return new TrackedComponent(reading, 0, 0, becameUnhealthy ? recentFailures + 1 : recentFailures);
        }

        /** After long enough what was before does not count any more. */
        private TrackedComponent afterHealthyPoll(Component next) {
            return goodPolls + 1 < RECOVERY_POLLS << MAX_DOUBLINGS
                    ? new TrackedComponent(next, 0, goodPolls + 1, recentFailures)
                    : new TrackedComponent(next, 0, 0, 0);
        }

        /** Not to be seen any more: it was taken out, say. */
        Optional<TrackedComponent> afterAbsence(long maxRecoveryPolls) {
            return !reported.isSick() || goodPolls + 1 >= requiredGoodPolls(maxRecoveryPolls)
                    ? Optional.empty()
                    : Optional.of(new TrackedComponent(reported, 0, goodPolls + 1, recentFailures));
        }

        private long requiredGoodPolls(long maxRecoveryPolls) {
            long polls = (long) RECOVERY_POLLS << Math.clamp(recentFailures - 1L, 0, MAX_DOUBLINGS);
            return Math.min(polls, Math.max(RECOVERY_POLLS, maxRecoveryPolls));
        }

        private static int requiredBadPolls(Component reading) {
            if (reading.health() == Health.UNKNOWN) {
                return MISSED_POLLS_THRESHOLD;
            }
            return reading.kind() == Kind.TEMPERATURE ? HOT_POLLS_THRESHOLD : 1;
        }
    }

    public List<Component> reportedComponents() {
        return trackedComponents.stream().map(TrackedComponent::reported).toList();
    }

    /** All parts that the sensor saw at once. */
    public ComponentStateMachine onReadings(List<Component> components) {
        var next = new ArrayList<TrackedComponent>();
        for (var component : components) {
            next.add(
                    find(component)
                            .map(tracked -> tracked.afterReading(component, maxRecoveryPolls))
                            .orElseGet(() -> TrackedComponent.initial(component)));
        }
        trackedComponents.stream()
                .filter(tracked -> components.stream().noneMatch(tracked.reported()::isSameComponent))
                .flatMap(tracked -> tracked.afterAbsence(maxRecoveryPolls).stream())
                .forEach(next::add);
        return new ComponentStateMachine(next, maxRecoveryPolls);
    }

    private Optional<TrackedComponent> find(Component component) {
        return trackedComponents.stream().filter(tracked -> tracked.reported().isSameComponent(component)).findFirst();
    }

    /**
     * The sensor has not answered yet. A disk whose sensor waits hangs itself.
     *
     * @param missedPolls that went unanswered in a row
     */
    public ComponentStateMachine onSensorTimeout(int missedPolls) {
        return new ComponentStateMachine(
                trackedComponents.stream()
                        .map(tracked -> tracked.afterReading(timeoutReading(tracked.reported(), missedPolls), maxRecoveryPolls))
                        .toList(),
                maxRecoveryPolls);
    }

    private static Component timeoutReading(Component reported, int missedPolls) {
        boolean isHung = reported.kind() == Kind.DISK && missedPolls >= MISSED_POLLS_THRESHOLD;
        return new Component(
                reported.kind(),
                reported.name(),
                isHung ? Health.FAILED : Health.UNKNOWN,
                isHung ? "not responding" : "the sensor is not responding");
    }
}
