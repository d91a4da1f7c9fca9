package dev.belay.persistence.raft.store;

/**
 * Thrown when the Raft log contains a command that this build does not support. All voters must
 * reach the same state, so the voter exits instead of skipping the command (safety rule 27).
 */
public final class UnknownCommandException extends RuntimeException {
    UnknownCommandException(String reason) {
        super(
                "The cluster log contains a command from a newer version of Belay. This node is shutting down to avoid diverging from the other voters. Install the same version as on the other nodes. ("
                        + reason
                        + ")");
    }
}
