package dev.belay.decision.access;

import java.util.Locale;

/** An access level. Each role includes the permissions of the roles declared before it. */
public enum Role {
    /** May only read the metrics. It is for tokens. */
    METRICS,
    /** Has read-only access. */
    VIEWER,
    /** Can also manage VMs and evacuate servers. */
    OPERATOR,
    /**
     * Can also remove disks and nodes, confirm that a server is powered off, and manage accounts.
     */
    ADMIN;

    public boolean includes(Role other) {
        return compareTo(other) >= 0;
    }

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
