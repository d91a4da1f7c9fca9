package dev.belay.decision.task;

import java.util.List;

/**
 * The entries of the activity log from some ID on.
 *
 * @param entries oldest first
 * @param completeFrom the ID from which no entry has been dropped, or 0 if none has
 */
public record ActivityBacklog(List<Activity> entries, long completeFrom) {}
