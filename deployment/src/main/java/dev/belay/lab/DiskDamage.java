package dev.belay.lab;

import java.util.Locale;

/** The ways to damage a {@link DiskCopy}. Each has a method there. */
public enum DiskDamage {
    TRUNCATE,
    ROLL_BACK,
    DELETE,
    CORRUPT,
    EDIT,
    UNREADABLE;

    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Returns whether the file's metadata stays the same, so that only a read finds the damage. */
    public boolean isSilent() {
        return this == CORRUPT || this == UNREADABLE;
    }
}
