package dev.belay.qemu.qmp;

/** Thrown when a QMP (QEMU Machine Protocol) command fails. */
public final class QmpException extends RuntimeException {
    /** Indicates whether the command may have taken effect. */
    public enum Kind {
        /** QEMU rejected the command, so it had no effect. */
        REFUSED,
        /** No reply arrived in time. The command may still take effect. */
        TIMED_OUT,
        /** The connection was lost. The command may have taken effect. */
        LOST,
        /** The command was never sent. */
        NOT_SENT
    }

    private final Kind kind;
    private final String errorClass;
    private final String description;

    private QmpException(Kind kind, String errorClass, String description, String message) {
        super(message);
        this.kind = kind;
        this.errorClass = errorClass;
        this.description = description;
    }

    public static QmpException refused(String command, String errorClass, String description) {
        return new QmpException(
                Kind.REFUSED,
                errorClass,
                description,
                command + " was refused: " + description + " (" + errorClass + ")");
    }

    public static QmpException of(Kind kind, String command, String reason) {
        return new QmpException(kind, "", reason, command + ": " + reason);
    }

    public Kind kind() {
        return kind;
    }

    /**
     * Returns QMP's error class, usually {@code GenericError}, or an empty string if QEMU did not
     * reply.
     */
    public String errorClass() {
        return errorClass;
    }

    /** Returns QEMU's error description, or the reason why there was no reply. */
    public String description() {
        return description;
    }
}
