package dev.belay.model.spec;

import java.util.Optional;

/**
 * The result of a failed {@link HealthCheck}. It names what was probed and for how long, so that a
 * report cannot restart a guest after its check was corrected (safety rule 38).
 *
 * @param port only for {@link HealthCheck.Type#TCP}
 * @param address only if a TCP check specifies one
 * @param seconds how long the probes had to fail; 0 if no time applies
 */
public record HealthVerdict(
        Kind kind,
        HealthCheck.Type type,
        Optional<Integer> port,
        Optional<String> address,
        int seconds) {

    public enum Kind {
        /** The guest passed earlier, and has stopped responding. */
        HANG,
        /** The guest has not passed since it booted. */
        FAILED_BOOT,
        /** The check itself or the network may be the cause. */
        DOUBT
    }
}
