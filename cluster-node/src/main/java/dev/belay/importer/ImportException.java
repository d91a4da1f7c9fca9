package dev.belay.importer;

/**
 * Thrown when a VM cannot be imported. The message states the cause as a full sentence, and {@link
 * #remedy} advises the user how to proceed.
 */
public final class ImportException extends RuntimeException {
    private final String remedy;

    public ImportException(String message, String remedy) {
        super(message);
        this.remedy = remedy;
    }

    public String remedy() {
        return remedy;
    }
}
