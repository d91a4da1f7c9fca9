package dev.belay.model;

/**
 * How a VM ends.
 *
 * @param onPowerOff when its guest switches itself off
 * @param seconds how long a guest that is asked to shut down may take before it is killed
 */
public record ShutdownPolicy(OnPowerOff onPowerOff, int seconds) {
    /** Long enough for a guest that installs updates. */
    public static final ShutdownPolicy DEFAULT = new ShutdownPolicy(OnPowerOff.STOP, 600);
}
