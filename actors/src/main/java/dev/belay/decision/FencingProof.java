package dev.belay.decision;

import java.time.Instant;

/** Why we know that an incarnation of a server runs nothing any more. */
public record FencingProof(Kind kind, String detail, Instant at) {
    public enum Kind {
        /** Its lease ran out, waited for after the fencing was committed (safety.md 13). */
        LEASE,
        /** A fence agent switched it off and confirmed that it is off (safety.md 15). */
        AGENT,
        /** The server came back with another boot: nothing survives a reboot. */
        REBOOTED,
        /** The server itself killed everything of that incarnation and said so. */
        CLEANED,
        /** A person confirmed it after its lease had been waited out; trusted as an agent is. */
        PERSON
    }
}
