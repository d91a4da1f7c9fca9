package dev.belay.persistence.raft.voter;

/** Thrown when a journal request fails. */
public sealed class JournalException extends RuntimeException {
    JournalException(String message) {
        super(message);
    }

    JournalException(String message, Throwable cause) {
        super(message, cause);
    }

    /**
     * A write timed out or ended without a result. It may already have been stored, may be stored
     * later, or may never be stored. Only replaying the entity's events reveals the outcome.
     */
    public static final class OutcomeUnknown extends JournalException {
        OutcomeUnknown(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** No quorum replied to a read in time. */
    public static final class Unavailable extends JournalException {
        Unavailable(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** Another writer of this entity has already used the sequence number. Nothing was stored. */
    public static final class SequenceConflict extends JournalException {
        public SequenceConflict(String message) {
            super(message);
        }
    }

    /**
     * The event's guard, which is a precondition that the journal checks, does not hold (safety
     * rule 3). Nothing was stored.
     */
    public static final class GuardRefused extends JournalException {
        public GuardRefused(String message) {
            super(message);
        }
    }

    /** The request is invalid or is not allowed in the current state. It had no effect. */
    public static final class Refused extends JournalException {
        public Refused(String message) {
            super(message);
        }
    }
}
