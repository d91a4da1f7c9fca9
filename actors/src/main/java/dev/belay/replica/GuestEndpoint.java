package dev.belay.replica;

/** By what people reach a guest that has no network, or none yet. */
public enum GuestEndpoint {
    /** What it shows, and its keyboard and mouse, in the protocol of VNC. */
    SCREEN("screen"),
    /** The serial console. What was said before is not told again. */
    CONSOLE("console"),
    /** What it shows now, as a PNG image. Nothing can be sent. */
    PICTURE("screen"),
    /**
     * Its file systems. They hold back what is written from when this is open until it is closed, a
     * few seconds at most, and are whole on the disks. Nothing comes, and nothing can be sent.
     */
    FILES("guest agent"),
    /** The addresses that it has now, as a list in JSON. Nothing can be sent. */
    ADDRESSES("guest agent");

    private final String displayName;

    GuestEndpoint(String displayName) {
        this.displayName = displayName;
    }

    /** The part of the VM that this door belongs to, for people. */
    public String displayName() {
        return displayName;
    }
}
