package dev.belay.model;

/**
 * What an event claims about servers, checked by the journal's replicated state machine in the same
 * step that stores the event (safety.md 3): a check across persistence ids that no single entity
 * can make.
 */
public sealed interface JournalGuard {
    ServerName server();

    Incarnation incarnation();

    /** Describes the guard in a refusal. Voters store this text, so all builds must agree on it. */
    default String wireText() {
        return "%s[server=%s, incarnation=%s]"
                .formatted(WireNames.of(getClass()), server(), incarnation());
    }

    /**
     * Refused unless {@code incarnation} is the server's newest admitted one, and neither doubted
     * nor fenced.
     */
    record Grants(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * From now on this is the server's newest incarnation, and it is not fenced. Refused unless it
     * is newer than the last.
     */
    record Admits(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * No right and no lease for this incarnation until {@link Trusts}. Refused unless it is the
     * server's newest admitted one and is not fenced.
     */
    @WireName("Doubts") record Suspects(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Ends the doubt: this incarnation may have rights and leases again. Refused as {@link Suspects}
     * is.
     */
    record Trusts(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /** No right and no lease for this incarnation or an older one from here on. Never refused. */
    record Fences(ServerName server, Incarnation incarnation) implements JournalGuard {}
}
