package dev.belay.feature.vm;

import dev.belay.decision.Failover;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The report of one failover, as a timeline.
 *
 * @param number the failover's sequence number, or 0 for a planned migration
 * @param startedAt when the first symptom was observed
 * @param totalMs the time from the first symptom until the VM ran again and passed any health
 *     check; empty while the failover is in progress
 */
public record FailoverView(
        int number,
        String cause,
        ServerName from,
        Optional<ServerName> to,
        Instant startedAt,
        Optional<Instant> endedAt,
        Optional<Long> totalMs,
        List<StepView> steps,
        boolean planned,
        Optional<GuestChecks.State> guest) {

    /**
     * A step in the timeline.
     *
     * @param afterMs the time since the first symptom. It is based on the wall clocks of different
     *     nodes, so it does not prove the order of steps.
     * @param tookMs empty if the step has no duration
     */
    public record StepView(
            Instant at,
            long afterMs,
            @WireName("where") String node,
            @WireName("what") String description,
            Optional<Long> tookMs) {}

    /**
     * Returns the VM's most recent completed failovers, oldest first, followed by any failover in
     * progress.
     */
    static List<FailoverView> listFor(Vm vm) {
        return Stream.concat(vm.failoverReports().stream(), vm.failover().stream())
                .map(failover -> of(vm, failover))
                .toList();
    }

    static FailoverView of(Vm vm, Failover failover) {
        var startedAt = failover.firstSymptomAt();
        var steps =
                failover.steps().stream()
                        .sorted(Comparator.comparing(Failover.Step::at))
                        .map(step ->
                                new StepView(
                                        step.at(),
                                        millisBetween(startedAt, step.at()),
                                        step.node(),
                                        step.description(),
                                        Optional.of(step.tookMs()).filter(ms -> ms >= 0)))
                        .toList();
        return new FailoverView(
                failover.number(),
                failover.cause(),
                failover.from(),
                failover.to(),
                startedAt,
                GuestChecks.endOf(vm, failover),
                GuestChecks.endOf(vm, failover).map(end -> millisBetween(startedAt, end)),
                steps,
                failover.isPlanned(),
                GuestChecks.stateAfter(vm, failover));
    }

    private static long millisBetween(Instant from, Instant to) {
        return Duration.between(from, to).toMillis();
    }
}
