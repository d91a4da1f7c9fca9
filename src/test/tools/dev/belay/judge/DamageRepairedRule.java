package dev.belay.judge;

import java.util.List;

/**
 * Checks that Belay notices and repairs each damaged disk copy in time. The run waits for both
 * after each such fault, and records when its time limit expires.
 */
final class DamageRepairedRule implements HistoryRule {
    private static final String NAME = "damage is noticed and repaired";

    @Override
    public List<Violation> check(ChaosHistory history) {
        return history.unhandledDamage().stream()
                .map(damage -> new Violation(NAME, damage.at(), damage.vm(), damage.description()))
                .toList();
    }
}
