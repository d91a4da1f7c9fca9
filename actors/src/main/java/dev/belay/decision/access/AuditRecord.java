package dev.belay.decision.access;

import dev.belay.model.JournalEvent;
import dev.belay.model.WireName;
import java.time.Instant;

/**
 * An audit record of who made a request. It directly precedes the request's events in the journal,
 * and is stored atomically with them. It changes no state.
 *
 * @param principal the account name
 * @param authMethod the login session or token that was used, or empty if none was required
 */
@WireName("Asked")
public record AuditRecord(
        Instant at,
        @WireName("who") String principal,
        @WireName("from") String clientAddress,
        @WireName("with") String authMethod,
        @WireName("what") String requestType)
        implements JournalEvent {}
