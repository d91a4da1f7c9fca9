package dev.belay.decision.server;

import dev.belay.model.Incarnation;

/** How a server holds its incarnation. */
public sealed interface IncarnationState {
    /** The newest that this server knows to have had. */
    Incarnation lastIncarnation();

    /**
     * It is not known yet what an earlier process of this node left running.
     *
     * @param rebooted since it was given {@code lastIncarnation}: that is over, whoever welcomes it
     */
    record Reattaching(Incarnation lastIncarnation, boolean cleanedUp, boolean rebooted)
            implements IncarnationState {}

    /**
     * Asks to be admitted. {@code cleanedUp}: everything up to {@code lastIncarnation} is killed and that was said
     * or is being said; it is never used again.
     */
    record Joining(Incarnation lastIncarnation, boolean cleanedUp) implements IncarnationState {}

    /** Admitted: keeps its lease and runs what it is told. */
    record Serving(Incarnation lastIncarnation) implements IncarnationState {}

    /** Its system is being shut down: takes nothing new, and shuts down what it runs. */
    record Leaving(Incarnation lastIncarnation) implements IncarnationState {}

    /** As {@link CleaningUp}, and then it is {@link Left}. */
    record FinalCleanup(Incarnation lastIncarnation, boolean inProgress) implements IncarnationState {}

    /** It has said goodbye, and asks for no other incarnation: the next boot does. */
    record Left(Incarnation lastIncarnation) implements IncarnationState {}

    /** Kills everything. Not {@code inProgress}: it could not, and tries again. */
    record CleaningUp(Incarnation lastIncarnation, Incarnation upTo, boolean inProgress)
            implements IncarnationState {}
}
