package dev.belay.model.spec;

import java.util.Optional;

/**
 * A problem with a guest, as observed by its server.
 *
 * @param description for users only
 * @param verdict present if the problem is a failed health check
 */
public record GuestProblem(String description, Optional<HealthVerdict> verdict) {
    public static GuestProblem of(String description) {
        return new GuestProblem(description, Optional.empty());
    }

    /** Also mentions another problem. */
    public GuestProblem and(String other) {
        return new GuestProblem(description + ". Also, " + other, verdict);
    }
}
