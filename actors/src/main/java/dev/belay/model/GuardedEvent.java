package dev.belay.model;

import java.util.List;

/** An event with preconditions that the journal checks before storing it. */
public interface GuardedEvent {
    List<JournalGuard> guards();
}
