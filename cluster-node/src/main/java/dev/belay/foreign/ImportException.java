package dev.belay.foreign;

/** A source that cannot be imported. The message gives the cause, as a full sentence. */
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
