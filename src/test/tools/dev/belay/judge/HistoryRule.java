package dev.belay.judge;

import java.util.List;

/** A promise, and how a history shows that it was broken. */
interface HistoryRule {
    List<Violation> check(ChaosHistory history);
}
