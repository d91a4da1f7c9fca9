package dev.belay.lab;

/**
 * Thrown when an operation on a {@link Lab} fails. The message is shown to the user, and states the
 * problem and any known remedy.
 */
public class LabException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public LabException(String message) {
        super(message);
    }

    public LabException(String message, Throwable cause) {
        super(message, cause);
    }
}
