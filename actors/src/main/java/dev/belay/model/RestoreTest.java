package dev.belay.model;

import java.time.Instant;

/**
 * The result of booting one backup in isolation.
 *
 * @param backup the name of the backup's directory
 * @param series the backup's series, such as that of a job
 * @param wasNewest whether it was the newest backup of that series
 */
public record RestoreTest(
        Instant at,
        String backup,
        @WireName("newest") boolean wasNewest,
        Outcome outcome,
        String detail,
        String series) {
    public enum Outcome {
        PASSED,
        FAILED,
        /** Says nothing about the backup, for example because no server had the memory. */
        NOT_TESTED
    }
}
