package dev.belay.persistence.raft.history;

import dev.belay.cluster.EntityRules;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.store.JournalReply;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.apache.pekko.persistence.serialization.Snapshot;
import org.apache.pekko.serialization.Serialization;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers entities as their actors do, from their own snapshots and later events. No read model is
 * involved. All methods block.
 *
 * @param onDamage receives what to tell the operator
 */
public record EntityStates(
        JournalAccess journal, Serialization serialization, Consumer<String> onDamage) {
    private static final Logger LOG = LoggerFactory.getLogger(EntityStates.class);

    private record Recovered(long sequenceNr, Object state) {}

    public List<String> persistenceIds() {
        return EntityRules.ID_PREFIXES.stream()
                .flatMap(prefix ->
                        journal
                                .query(new Query.Entities(prefix), JournalReply.Entities.class)
                                .persistenceIds()
                                .stream())
                .toList();
    }

    public Object stateOf(String persistenceId) {
        return replay(persistenceId, newestSnapshot(persistenceId)).state();
    }

    /** Makes sure that the entity's newest snapshot is readable, and has all its events so far. */
    void snapshot(String persistenceId) {
        var stored = newestSnapshot(persistenceId);
        var current = replay(persistenceId, stored);
        if (current.sequenceNr() == stored.sequenceNr()) {
            return;
        }
        var bytes = serialization.serialize(new Snapshot(current.state())).get();
        if (!decode(bytes).equals(current.state())) {
            throw new IllegalStateException(
                    "A snapshot would change the state of " + persistenceId);
        }
        journal.submit(
                new Command.SaveSnapshot(
                        persistenceId, current.sequenceNr(), System.currentTimeMillis(), bytes));
    }

    /** Skips unreadable snapshots. The replay then fails if it needs trimmed events. */
    private Recovered newestSnapshot(String persistenceId) {
        for (var found = journal.snapshot(persistenceId, Long.MAX_VALUE);
                found.isPresent();
                found = journal.snapshot(persistenceId, found.get().sequenceNr() - 1)) {
            var state = readOrRepair(persistenceId, found.get().sequenceNr());
            if (state.isPresent()) {
                return new Recovered(found.get().sequenceNr(), state.get());
            }
        }
        return new Recovered(0, EntityRules.of(persistenceId).emptyState());
    }

    /** Reads a snapshot from any voter. If this node's is damaged, it is stored again for all. */
    public Optional<Object> readOrRepair(String persistenceId, long sequenceNr) {
        var own =
                journal.snapshot(persistenceId, sequenceNr)
                        .filter(found -> found.sequenceNr() == sequenceNr);
        var state = own.flatMap(this::tryDecode);
        if (own.isEmpty() || state.isPresent()) {
            return state;
        }
        onDamage.accept(
                "The saved state of %s is damaged. That of another node, or an older one, is used instead."
                        .formatted(persistenceId));
        var intact =
                journal.otherCopies().stream()
                        .flatMap(copy -> tryFetch(copy, persistenceId, sequenceNr).stream())
                        .filter(found ->
                                found.sequenceNr() == sequenceNr && tryDecode(found).isPresent())
                        .findFirst();
        intact.ifPresent(found ->
                journal.submit(
                        new Command.SaveSnapshot(
                                persistenceId, sequenceNr, found.timestamp(), found.bytes())));
        return intact.flatMap(this::tryDecode);
    }

    private static Optional<JournalReply.Snapshot> tryFetch(
            JournalCopy copy, String persistenceId, long sequenceNr) {
        try {
            return copy.snapshot(persistenceId, sequenceNr);
        } catch (RuntimeException e) {
            LOG.debug("Cannot read another voter's snapshot: {}", e.toString());
            return Optional.empty();
        }
    }

    private Optional<Object> tryDecode(JournalReply.Snapshot snapshot) {
        try {
            return Optional.of(decode(snapshot.bytes()));
        } catch (Exception e) { // Scala throws checked exceptions undeclared.
            LOG.debug("Cannot decode a snapshot: {}", e.toString());
            return Optional.empty();
        }
    }

    private Object decode(byte[] snapshot) {
        return serialization.deserialize(snapshot, Snapshot.class).get().data();
    }

    private Recovered replay(String persistenceId, Recovered snapshot) {
        var rules = EntityRules.of(persistenceId);
        var events = new StoredEvents(journal, serialization);
        var current = snapshot;
        while (true) {
            var page = events.ofEntity(persistenceId, current.sequenceNr() + 1);
            if (page.isEmpty()) {
                return current;
            }
            for (var event : page) {
                current =
                        new Recovered(
                                event.sequenceNr(),
                                rules.apply(
                                        current.state(),
                                        StoredEvents.decode(serialization, event)));
            }
        }
    }
}
