package dev.belay.config;

/** The node cannot start; the message says what is in the way. */
public final class NodeStartupException extends RuntimeException {
    public NodeStartupException(String message) {
        super(message);
    }

    public NodeStartupException(String message, Throwable cause) {
        super(message, cause);
    }
}
