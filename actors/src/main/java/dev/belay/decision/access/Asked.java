package dev.belay.decision.access;

import dev.belay.model.JournalEvent;
import java.time.Instant;

/**
 * Somebody asked for what follows in the journal. It is stored in one go with the events that came
 * of the request, just before them, and changes nothing itself.
 *
 * @param who as in their account
 * @param from the address of their machine
 * @param with by which login or token they were let in; empty: they needed none
 * @param what kind of request it was
 */
public record Asked(Instant at, String who, String from, String with, String what) implements JournalEvent {}
