package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.model.JournalEvent;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.store.JournalReply;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.serialization.Serialization;

/** Reads the events of a copy of the journal. All methods block. */
public record StoredEvents(JournalCopy copy, Serialization serialization) {
    private static final int PAGE_EVENTS = 500;
    private static final int PAGE_BYTES = 1 << 20;

    public static Object decode(Serialization serialization, StoredEvent event) {
        return serialization.deserialize(event.bytes(), PersistentRepr.class).get().payload();
    }

    /** Passes the events with these offsets, in order. It throws instead of skipping one. */
    public void forEach(long from, long to, Consumer<JournalFeed.Entry> consumer) {
        for (long next = from; next <= to; ) {
            var query =
                    new Query.History(next, (int) Math.min(PAGE_EVENTS, to - next + 1), PAGE_BYTES);
            var page = copy.query(query, JournalReply.History.class).entries();
            if (page.isEmpty() || page.getLast().offset() != next + page.size() - 1) {
                throw new IllegalStateException(
                        "The cluster log lacks an event at or after offset " + next);
            }
            for (var entry : page) {
                consumer.accept(
                        new JournalFeed.Entry(
                                entry.offset(),
                                entry.persistenceId(),
                                entry.event().sequenceNr(),
                                decode(serialization, entry.event())));
            }
            next += page.size();
        }
    }

    /** Returns one entity's next events, or none at the end. */
    List<StoredEvent> ofEntity(String persistenceId, long fromSequenceNr) {
        return copy.query(
                        new Query.Events(
                                persistenceId,
                                fromSequenceNr,
                                Long.MAX_VALUE,
                                PAGE_EVENTS,
                                PAGE_BYTES),
                        JournalReply.Events.class)
                .events();
    }

    Instant timeAt(long offset) {
        var times = new ArrayList<Instant>();
        forEach(offset, offset, entry -> times.add(timeOf(entry)));
        return times.getFirst();
    }

    static Instant timeOf(JournalFeed.Entry entry) {
        return entry.event() instanceof JournalEvent event ? event.at() : Instant.EPOCH;
    }
}
