package dev.belay.decision.cluster;

/** Work that the cluster's entity hands out. */
public sealed interface ClusterAction {
    /** Say TimeOver for this number when what is left of it is over. */
    record ScheduleRearm(long periodNumber, DisarmPeriod period) implements ClusterAction {}
}
