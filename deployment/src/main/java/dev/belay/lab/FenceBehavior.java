package dev.belay.lab;

import java.util.Locale;

/**
 * The behavior of the simulated fence agents in a {@link Lab}. A fence agent is a program that
 * powers off a failed server, so that the server's VMs can safely restart elsewhere.
 */
public enum FenceBehavior {
    /** There are no agents. */
    OFF,
    /**
     * The agents cut the server's power, as {@code belay lab kill} does, and report success
     * immediately.
     */
    WORKS,
    /** The agents never respond. */
    HANGS,
    /** The agents report success but leave the server running. */
    LIES,
    /** The agents' program does not exist. */
    MISSING;

    String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
