package dev.belay.model.spec;

/** What happens to a VM when its guest powers itself off. */
public enum OnPowerOff {
    /** The VM stays off, as if the user had stopped it. */
    STOP,
    /** The VM starts again. */
    RESTART
}
