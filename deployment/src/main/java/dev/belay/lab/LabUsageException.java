package dev.belay.lab;

/** Thrown when the arguments of a {@link Lab} operation are invalid. */
final class LabUsageException extends LabException {
    private static final long serialVersionUID = 1;

    LabUsageException(String message) {
        super(message);
    }
}
