package dev.belay.lab;

import java.util.Locale;

/** How the fence agents of a lab's servers behave. */
public enum FenceBehavior {
    /** There are no agents. */
    OFF,
    /** The agents cut the server's power, as {@code lab kill} does, and say so at once. */
    WORKS,
    /** The agents never answer. */
    HANGS,
    /** The agents say that the server is off, and leave it alone. */
    LIES,
    /** The agents' program does not exist. */
    MISSING;

    String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
