package dev.belay.model.spec;

import java.time.Duration;

/** The guest's operating system family, which affects its devices and its clock. */
public enum GuestOs {
    LINUX,
    WINDOWS;

    /**
     * Returns how long the guest agent may take to freeze the file systems. Windows needs longer,
     * because it waits for applications to flush their data (Volume Shadow Copy).
     */
    public Duration freezeTimeout() {
        return Duration.ofSeconds(this == WINDOWS ? 60 : 4);
    }
}
