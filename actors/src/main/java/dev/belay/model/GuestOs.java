package dev.belay.model;

import java.time.Duration;

/** What a guest is, as far as its devices and its clock depend on that. */
public enum GuestOs {
    LINUX,
    WINDOWS;

    /**
     * How long its agent may take to freeze the file systems. Windows waits for all VSS writers.
     */
    public Duration freezeTimeout() {
        return Duration.ofSeconds(this == WINDOWS ? 60 : 4);
    }
}
