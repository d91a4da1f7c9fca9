package dev.belay.decision.access;

import java.util.Locale;

/** What kind of request somebody may make. Each role may do all that those before it may. */
public enum Role {
    /** Looks at things, and changes none. */
    VIEWER,
    /** Also runs VMs, and empties servers. */
    OPERATOR,
    /** Also removes disks and nodes, vouches that a server is off, and lets people in. */
    ADMIN;

    public boolean includes(Role other) {
        return compareTo(other) >= 0;
    }

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
