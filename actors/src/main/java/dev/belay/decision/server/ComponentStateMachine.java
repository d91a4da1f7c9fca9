package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Debounces the hardware health readings from one sensor. It counts polls instead of time, so that
 * a paused server does not report its components as failed.
 *
 * <p>Failures are reported quickly and recoveries slowly. An unhealthy component recovers after it
 * has been healthy or absent for {@value #RECOVERY_POLLS} consecutive polls. That number doubles
 * with each relapse, up to a limit. Readings of unknown health are ignored while a component is
 * unhealthy.
 */
public record ComponentStateMachine(List<TrackedComponent> trackedComponents, Pace pace) {
    static final ComponentStateMachine INITIAL = of(Duration.ofSeconds(1), Duration.ofDays(1));

    static final int RECOVERY_POLLS = 30;

    /** These sensors are polled rarely, and a recovery moves no VM. */
    static final int REDUNDANCY_RECOVERY_POLLS = 4;

    static final int MAX_RECOVERY_DOUBLINGS = 5;

    private static final int MIN_POLLS_BEFORE_PROBATION = 3;

    /** Tolerates a sensor that is occasionally late. */
    static final int MISSED_POLLS_THRESHOLD = 4;

    /** Keeps a single wrong temperature, or a blip of a bond's member, from counting. */
    static final int OVERHEATED_POLLS_THRESHOLD = 3;

    public ComponentStateMachine {
        trackedComponents = List.copyOf(trackedComponents);
    }

    public static ComponentStateMachine of(Duration pollInterval, Duration maxRecoveryTime) {
        return new ComponentStateMachine(
                List.of(), new Pace(pollInterval, maxRecoveryTime.dividedBy(pollInterval)));
    }

    record Pace(Duration pollInterval, long maxRecoveryPolls) {}

    /**
     * The reported state of one component, and the counters that decide when it changes.
     *
     * @param worsePolls consecutive polls that were worse than the reported health
     * @param goodPolls consecutive polls that were healthy or better than the reported health
     * @param probations how often the present fault has seemed to be over
     */
    record TrackedComponent(
            Component reported, int worsePolls, int goodPolls, int recentFailures, int probations) {
        static TrackedComponent initial(Component reading) {
            return new TrackedComponent(reading, 0, 0, reading.isUnhealthy() ? 1 : 0, 0);
        }

        TrackedComponent afterReading(Component reading, Pace pace) {
            if (reading.health() == Health.UNKNOWN && reported.isUnhealthy()) {
                return with(reported.offProbation(), worsePolls, goodPolls);
            }
            int severityChange = reading.health().compareTo(reported.health());
            if (severityChange > 0) {
                return worsePolls + 1 < requiredWorsePolls(reading)
                        ? with(reported.offProbation(), worsePolls + 1, 0)
                        : withReported(reading);
            }
            if (severityChange < 0) {
                return reported.isUnhealthy() && goodPolls + 1 < requiredGoodPolls(pace)
                        ? afterBetterPoll(reading, pace)
                        : withReported(reading);
            }
            if (reading.health() != Health.HEALTHY && reading.kind().describesRedundancy()) {
                // The reason tells, for example, that a rebuild has begun.
                return with(reading, 0, 0);
            }
            if (reading.isFull() != reported.offProbation().isFull()
                    || reading.isHung() != reported.offProbation().isHung()
                    || reading.isBypassed() != reported.isBypassed()) {
                // A full or bypassed disk can be the source of a sync, and a hung one is awaited.
                return with(reading, 0, 0);
            }
            // The health is unchanged, so keep the old reading. A healthy disk is the exception:
            // its new reading is reported, because a low-space warning may have appeared or
            // cleared.
            var nextReported = reading.kind() == Kind.DISK ? reading : reported;
            return reported.health() == Health.HEALTHY
                    ? afterHealthyPoll(nextReported)
                    : with(reported.offProbation(), 0, 0);
        }

        /**
         * Probation begins after an eighth of the wait, and twice as late after each relapse. A
         * flapping component thus causes few reports.
         */
        private TrackedComponent afterBetterPoll(Component reading, Pace pace) {
            if (reading.health() != Health.HEALTHY) {
                return with(reported.offProbation(), 0, goodPolls + 1);
            }
            long threshold =
                    Math.max(MIN_POLLS_BEFORE_PROBATION, requiredGoodPolls(pace) / 8) << probations;
            return reported.isOnProbation() || goodPolls < threshold
                    ? with(reported, 0, goodPolls + 1)
                    : new TrackedComponent(
                            reported.onProbation(
                                    pace.pollInterval().multipliedBy(requiredGoodPolls(pace))),
                            0,
                            goodPolls + 1,
                            recentFailures,
                            probations + 1);
        }

        private TrackedComponent with(Component component, int worse, int good) {
            return new TrackedComponent(component, worse, good, recentFailures, probations);
        }

        private TrackedComponent withReported(Component reading) {
            boolean becameUnhealthy = reading.isUnhealthy() && !reported.isUnhealthy();
            return new TrackedComponent(
                    reading, 0, 0, becameUnhealthy ? recentFailures + 1 : recentFailures, 0);
        }

        /**
         * Counts a healthy poll, and resets the failure count once the component has been healthy
         * for long enough.
         */
        private TrackedComponent afterHealthyPoll(Component nextReported) {
            return goodPolls + 1 < RECOVERY_POLLS << MAX_RECOVERY_DOUBLINGS
                    ? with(nextReported, 0, goodPolls + 1)
                    : new TrackedComponent(nextReported, 0, 0, 0, 0);
        }

        /** Handles a poll that no longer lists the component. Returns empty to stop tracking it. */
        Optional<TrackedComponent> afterAbsence(Pace pace) {
            return !reported.isUnhealthy() || goodPolls + 1 >= requiredGoodPolls(pace)
                    ? Optional.empty()
                    : Optional.of(with(reported, 0, goodPolls + 1));
        }

        private long requiredGoodPolls(Pace pace) {
            long minPolls =
                    reported.kind().describesRedundancy()
                            ? REDUNDANCY_RECOVERY_POLLS
                            : RECOVERY_POLLS;
            long polls = minPolls << Math.clamp(recentFailures - 1L, 0, MAX_RECOVERY_DOUBLINGS);
            return Math.min(polls, Math.max(minPolls, pace.maxRecoveryPolls()));
        }

        private static int requiredWorsePolls(Component reading) {
            if (reading.health() == Health.UNKNOWN) {
                return MISSED_POLLS_THRESHOLD;
            }
            return reading.kind() == Kind.TEMPERATURE || reading.kind() == Kind.BOND
                    ? OVERHEATED_POLLS_THRESHOLD
                    : 1;
        }
    }

    /** Returns whether further polls with the same readings would change nothing. */
    public boolean isSettled() {
        return trackedComponents.stream()
                .allMatch(tracked -> tracked.recentFailures() == 0 && tracked.worsePolls() == 0);
    }

    public List<Component> reportedComponents() {
        return trackedComponents.stream().map(TrackedComponent::reported).toList();
    }

    /** Applies one poll, which lists all components that the sensor found. */
    public ComponentStateMachine onReadings(List<Component> polled) {
        var readings = polled.stream().flatMap(this::forEachKnownPart).toList();
        if (isSettled() && readings.equals(reportedComponents())) {
            return this;
        }
        var next = new ArrayList<TrackedComponent>();
        for (var reading : readings) {
            next.add(
                    find(reading)
                            .map(tracked -> tracked.afterReading(reading, pace))
                            .orElseGet(() -> TrackedComponent.initial(reading)));
        }
        trackedComponents.stream()
                .filter(tracked -> readings.stream().noneMatch(tracked.reported()::isSameComponent))
                .flatMap(tracked -> tracked.afterAbsence(pace).stream())
                .forEach(next::add);
        return new ComponentStateMachine(next, pace);
    }

    /** A failure of the whole sensor makes its known parts unknown, instead of absent. */
    private Stream<Component> forEachKnownPart(Component reading) {
        var parts =
                reportedComponents().stream()
                        .filter(known ->
                                reading.name().isEmpty()
                                        && known.kind().describesRedundancy()
                                        && reading.hidesHealthOf(known))
                        .map(known ->
                                new Component(
                                        known.kind(),
                                        known.name(),
                                        Health.UNKNOWN,
                                        reading.reason()))
                        .toList();
        return parts.isEmpty() ? Stream.of(reading) : parts.stream();
    }

    private Optional<TrackedComponent> find(Component component) {
        return trackedComponents.stream()
                .filter(tracked -> tracked.reported().isSameComponent(component))
                .findFirst();
    }

    /** If a disk's sensor keeps timing out, the disk itself counts as hung. */
    public ComponentStateMachine onSensorTimeout(int consecutiveTimeouts) {
        return new ComponentStateMachine(
                trackedComponents.stream()
                        .map(tracked ->
                                tracked.afterReading(
                                        timeoutReading(tracked.reported(), consecutiveTimeouts),
                                        pace))
                        .toList(),
                pace);
    }

    private static Component timeoutReading(Component reported, int consecutiveTimeouts) {
        boolean isHung =
                reported.kind() == Kind.DISK && consecutiveTimeouts >= MISSED_POLLS_THRESHOLD;
        return new Component(
                reported.kind(),
                reported.name(),
                isHung ? Health.FAILED : Health.UNKNOWN,
                isHung ? Component.DISK_HUNG : "the sensor is not responding");
    }
}
