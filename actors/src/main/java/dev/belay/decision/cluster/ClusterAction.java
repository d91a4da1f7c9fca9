package dev.belay.decision.cluster;

/** A side effect requested by {@link ClusterStateMachine}. */
public sealed interface ClusterAction {
    /**
     * Schedules {@link ClusterInput.DisarmExpired} for the end of the period, to enable automatic
     * failover again.
     */
    record ScheduleRearm(long periodNumber, DisarmPeriod period) implements ClusterAction {}
}
