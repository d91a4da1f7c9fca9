package dev.belay.model.spec;

/**
 * A VM's shutdown settings.
 *
 * @param onPowerOff what to do when the guest powers itself off
 * @param seconds how long to wait after a shutdown request before killing the guest
 */
public record ShutdownPolicy(OnPowerOff onPowerOff, int seconds) {
    /** The default timeout is long enough for a guest that installs updates while it shuts down. */
    public static final ShutdownPolicy DEFAULT = new ShutdownPolicy(OnPowerOff.STOP, 600);
}
