package dev.belay.decision.access;

import dev.belay.model.WireName;
import dev.belay.model.JournalEvent;
import java.time.Instant;

/**
 * Somebody asked for what follows in the journal. It is stored in one go with the events that came
 * of the request, just before them, and changes nothing itself.
 *
 * @param principal as in their account
 * @param clientAddress the address of their machine
 * @param authMethod by which login or token they were let in; empty: they needed none
 * @param requestType kind of request it was
 */
@WireName("Asked") public record RequestAudited(Instant at, @WireName("who") String principal, @WireName("from") String clientAddress, @WireName("with") String authMethod, @WireName("what") String requestType) implements JournalEvent {}
