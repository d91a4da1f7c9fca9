package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.util.Optional;

/**
 * Thrown when a voter's log, or the snapshot on which it is based, cannot be read. The message
 * tells the operator how to recover.
 */
public final class UnreadableLogException extends IOException {
    private static final long serialVersionUID = 1;

    UnreadableLogException(JournalSettings settings, Throwable cause) {
        super(
                "Cannot read the cluster log of voter %1$s in %2$s (%3$s). Power may have failed during a write. This node cannot vote with an incomplete log; the other voters keep running. Move the directory aside (do not delete it), run 'belay server readmit %1$s' against another node, and start this node again."
                        .formatted(settings.node(), settings.directory(), cause.getMessage()),
                cause);
    }

    /**
     * Wraps a Ratis startup failure that was caused by an unreadable log or snapshot. Returns empty
     * for any other failure.
     */
    static Optional<UnreadableLogException> of(JournalSettings settings, Throwable failure) {
        for (var thrown = failure; thrown != null; thrown = thrown.getCause()) {
            var message = String.valueOf(thrown.getMessage());
            var cause = thrown.getCause();
            if (message.contains("initRaftLog") && cause != null) {
                return Optional.of(new UnreadableLogException(settings, cause));
            }
            if (message.contains("stored MD5")) {
                return Optional.of(new UnreadableLogException(settings, thrown));
            }
        }
        return Optional.empty();
    }
}
