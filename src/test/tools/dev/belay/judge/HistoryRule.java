package dev.belay.judge;

import java.util.List;

/** Checks the recorded history of a chaos test run against one of the cluster's guarantees. */
interface HistoryRule {
    List<Violation> check(ChaosHistory history);
}
