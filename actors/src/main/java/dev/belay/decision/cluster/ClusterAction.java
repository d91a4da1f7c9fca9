package dev.belay.decision.cluster;

/** A side effect requested by {@link ClusterStateMachine}. */
public sealed interface ClusterAction {
    /**
     * Schedules {@link ClusterInput.DisarmExpired}, which enables automatic failover again after an
     * operator disarmed it for {@code period}.
     */
    record ScheduleRearm(long periodNumber, DisarmPeriod period) implements ClusterAction {}
}
