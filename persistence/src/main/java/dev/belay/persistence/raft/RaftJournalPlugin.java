package dev.belay.persistence.raft;

import dev.belay.cluster.EntityRules;
import dev.belay.model.GuardedEvent;
import dev.belay.model.JournalGuard;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.JournalException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.apache.pekko.persistence.AtomicWrite;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.persistence.journal.Tagged;
import org.apache.pekko.persistence.journal.japi.AsyncWriteJournal;
import org.apache.pekko.serialization.Serialization;
import org.apache.pekko.serialization.SerializationExtension;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;
import scala.jdk.javaapi.FutureConverters;

/**
 * The Pekko Persistence journal plugin for the {@link RaftJournal}.
 *
 * <p>Pekko distinguishes rejected writes from failed writes. A write is <em>rejected</em> if an
 * event's guard (precondition) does not hold or the event cannot be serialized. A rejection
 * guarantees that nothing was stored. A write <em>fails</em> on a sequence number conflict or a
 * timeout. After a failure, the persistent actor (entity) stops and replays its events before its
 * next decision (safety rule 4).
 */
public final class RaftJournalPlugin extends AsyncWriteJournal {

    private static final int MAX_PAGE_EVENTS = 500;
    private static final int MAX_PAGE_BYTES = 1 << 20;

    private final RaftJournal journal = JournalExtension.get(context().system()).journal();
    private final Serialization serialization = SerializationExtension.get(context().system());

    @Override
    public Future<Iterable<Optional<Exception>>> doAsyncWriteMessages(
            Iterable<AtomicWrite> writes) {
        // Write sequentially, because an entity's sequence numbers must be stored in order.
        CompletionStage<List<Optional<Exception>>> chain =
                CompletableFuture.completedFuture(new ArrayList<>());
        for (var write : writes) {
            chain =
                    chain.thenCompose(results ->
                            store(write)
                                    .thenApply(result -> {
                                        results.add(result);
                                        return results;
                                    }));
        }
        return FutureConverters.asScala(chain.thenApply(results -> results));
    }

    private CompletionStage<Optional<Exception>> store(AtomicWrite write) {
        Command.Append append;
        try {
            append = toCommand(write);
        } catch (RuntimeException | java.io.NotSerializableException e) {
            return CompletableFuture.completedFuture(Optional.of(e));
        }
        return journal.append(append).thenApply(reply -> toWriteResult(append, reply));
    }

    private Command.Append toCommand(AtomicWrite write) throws java.io.NotSerializableException {
        var events = new ArrayList<StoredEvent>();
        var guards = new ArrayList<JournalGuard>();
        var writerUuid = "";
        for (var repr : CollectionConverters.asJava(write.payload())) {
            writerUuid = repr.writerUuid();
            if (payload(repr) instanceof GuardedEvent guarded) {
                guards.addAll(guarded.guards());
            }
            events.add(new StoredEvent(repr.sequenceNr(), serialize(repr)));
        }
        var id = write.persistenceId();
        return new Command.Append(id, writerUuid, belongsInHistory(id), events, guards);
    }

    private static Object payload(PersistentRepr repr) {
        return repr.payload() instanceof Tagged tagged ? tagged.payload() : repr.payload();
    }

    private byte[] serialize(PersistentRepr repr) throws java.io.NotSerializableException {
        var bytes = serialization.serialize(repr);
        if (bytes.isSuccess()) {
            return bytes.get();
        }
        var failure = bytes.failed().get();
        if (failure instanceof java.io.NotSerializableException notSerializable) {
            throw notSerializable;
        }
        throw new IllegalArgumentException(
                "Cannot serialize the event: " + failure.getMessage(), failure);
    }

    /**
     * The cluster's event history covers the VM, server and cluster entities. It excludes internal
     * state, such as that of Pekko's sharding.
     */
    static boolean belongsInHistory(String persistenceId) {
        return EntityRules.ID_PREFIXES.stream().anyMatch(persistenceId::startsWith);
    }

    private static Optional<Exception> toWriteResult(Command.Append append, JournalReply reply) {
        return switch (reply) {
            case JournalReply.Done() -> Optional.empty();
            case JournalReply.GuardRefused(var reason) ->
                    Optional.of(
                            new JournalException.GuardRefused(
                                    append.persistenceId() + ": " + reason));
            case JournalReply.Malformed(var reason) ->
                    Optional.of(new JournalException.Refused(reason));
            case JournalReply.Conflict(var highestSequenceNr) ->
                    throw new JournalException.SequenceConflict(
                            "Concurrent write to %s: sequence number %d is already taken (the highest is %d)"
                                    .formatted(
                                            append.persistenceId(),
                                            append.events().getFirst().sequenceNr(),
                                            highestSequenceNr));
            default -> throw RaftJournal.toException(reply);
        };
    }

    @Override
    public Future<Void> doAsyncDeleteMessagesTo(String persistenceId, long toSequenceNr) {
        return FutureConverters.asScala(journal.deleteTo(persistenceId, toSequenceNr));
    }

    @Override
    public Future<Void> doAsyncReplayMessages(
            String persistenceId, long from, long to, long max, Consumer<PersistentRepr> replay) {
        return FutureConverters.asScala(replayPages(persistenceId, from, to, max, replay));
    }

    private CompletionStage<Void> replayPages(
            String persistenceId, long from, long to, long max, Consumer<PersistentRepr> replay) {
        if (max <= 0 || from > to) {
            return CompletableFuture.completedFuture(null);
        }
        int pageSize = (int) Math.min(max, MAX_PAGE_EVENTS);
        return journal.events(new Query.Events(persistenceId, from, to, pageSize, MAX_PAGE_BYTES))
                .thenCompose(events -> {
                    if (events.isEmpty()) {
                        return CompletableFuture.completedFuture(null);
                    }
                    events.forEach(event -> replay.accept(deserialize(event)));
                    long nextSequenceNr = events.getLast().sequenceNr() + 1;
                    return replayPages(
                            persistenceId, nextSequenceNr, to, max - events.size(), replay);
                });
    }

    private PersistentRepr deserialize(StoredEvent event) {
        return serialization.deserialize(event.bytes(), PersistentRepr.class).get();
    }

    @Override
    public Future<Long> doAsyncReadHighestSequenceNr(String persistenceId, long from) {
        return FutureConverters.asScala(journal.highestSequenceNr(persistenceId));
    }
}
