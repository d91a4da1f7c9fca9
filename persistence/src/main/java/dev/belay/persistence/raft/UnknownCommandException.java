package dev.belay.persistence.raft;

/**
 * The Raft log has a command that this build does not know. All voters come to the same state, so
 * this one ends instead of passing the command over (safety.md 27).
 */
final class UnknownCommandException extends RuntimeException {
    UnknownCommandException(String reason) {
        super(
                "The cluster log contains a command from a newer version of Belay. This node is shutting down to avoid diverging from the other voters. Install the same version as on the other nodes. ("
                        + reason
                        + ")");
    }
}
