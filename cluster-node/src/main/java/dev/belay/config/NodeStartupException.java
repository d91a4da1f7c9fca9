package dev.belay.config;

/** Thrown when the node cannot start. The message explains the cause to the operator. */
public final class NodeStartupException extends RuntimeException {
    public NodeStartupException(String message) {
        super(message);
    }

    public NodeStartupException(String message, Throwable cause) {
        super(message, cause);
    }
}
