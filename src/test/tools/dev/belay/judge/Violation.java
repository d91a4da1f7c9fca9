package dev.belay.judge;

/**
 * A violation of one of the cluster's guarantees, found by a {@link HistoryRule}.
 *
 * @param rule the name of the violated rule
 * @param at the time in nanoseconds, on the same clock as {@link ChaosHistory}
 */
public record Violation(String rule, long at, String vm, String description) {}
