package dev.belay.decision.status;

import java.util.Optional;

/**
 * A concern that is raised or cleared only after several measurements in a row agree.
 *
 * @param contradictions how many measurements in a row have contradicted the current state
 */
public record SustainedConcern(Optional<Concern> raised, int contradictions) {
    static final int REQUIRED_MEASUREMENTS = 6;

    public static final SustainedConcern NONE = new SustainedConcern(Optional.empty(), 0);

    /** Returns the state after a measurement that found the given problem, or none. */
    public SustainedConcern after(Optional<Concern> finding) {
        return finding.isPresent() == raised.isPresent()
                        || contradictions + 1 >= REQUIRED_MEASUREMENTS
                ? new SustainedConcern(finding, 0)
                : new SustainedConcern(raised, contradictions + 1);
    }

    /**
     * Returns the factor by which a measurement must beat its requirement. A value close to the
     * limit would otherwise raise and clear the concern repeatedly.
     */
    public double margin() {
        return raised.isPresent() ? 1.25 : 1;
    }

    public boolean isChanging() {
        return contradictions > 0;
    }
}
