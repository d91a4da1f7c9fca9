package dev.belay.replica;

import dev.belay.model.WireName;

/** The kinds of channel that can be opened to a guest without using its network. */
public enum GuestEndpoint {
    /** The display, keyboard and mouse, over the VNC protocol. */
    SCREEN("screen"),
    /** The serial console. Earlier output is not replayed. */
    CONSOLE("console"),
    /** A screenshot in PNG format. The channel is read-only. */
    @WireName("PICTURE")
    SCREENSHOT("screen"),
    /**
     * Freezes the guest's file systems so that they are consistent on disk. They are thawed when
     * the channel is closed or a timeout of a few seconds expires. The channel carries no data.
     */
    @WireName("FILES")
    FILE_SYSTEM_FREEZE("guest agent"),
    /** The guest's current IP addresses as a JSON list. The channel is read-only. */
    ADDRESSES("guest agent");

    private final String displayName;

    GuestEndpoint(String displayName) {
        this.displayName = displayName;
    }

    /** Returns the user-facing name of the VM component that provides this endpoint. */
    public String displayName() {
        return displayName;
    }
}
