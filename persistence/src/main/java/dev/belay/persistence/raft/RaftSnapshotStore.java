package dev.belay.persistence.raft;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.SnapshotRange;
import dev.belay.persistence.raft.store.JournalReply;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.persistence.SelectedSnapshot;
import org.apache.pekko.persistence.SnapshotMetadata;
import org.apache.pekko.persistence.SnapshotSelectionCriteria;
import org.apache.pekko.persistence.serialization.Snapshot;
import org.apache.pekko.persistence.snapshot.japi.SnapshotStore;
import org.apache.pekko.serialization.Serialization;
import org.apache.pekko.serialization.SerializationExtension;
import scala.concurrent.Future;
import scala.jdk.javaapi.FutureConverters;

/**
 * The Pekko Persistence snapshot store for the {@link RaftJournal}. Snapshots are limited to 4 MiB.
 */
public final class RaftSnapshotStore extends SnapshotStore {
    private final JournalExtension extension = JournalExtension.get(context().system());
    private final RaftJournal journal = extension.journal();
    private final Serialization serialization = SerializationExtension.get(context().system());

    @Override
    public Future<Optional<SelectedSnapshot>> doLoadAsync(
            String persistenceId, SnapshotSelectionCriteria criteria) {
        return FutureConverters.asScala(
                journal.loadSnapshot(persistenceId, toRange(criteria))
                        .thenCompose(reply ->
                                switch (reply) {
                                    case JournalReply.NoSnapshot() ->
                                            CompletableFuture.completedStage(
                                                    Optional.<SelectedSnapshot>empty());
                                    case JournalReply.Snapshot storedSnapshot ->
                                            deserialize(persistenceId, storedSnapshot)
                                                    .thenApply(Optional::of);
                                    default -> throw RaftJournal.toException(reply);
                                }));
    }

    /** Once the events are trimmed, only another voter can replace a damaged snapshot. */
    private CompletionStage<SelectedSnapshot> deserialize(
            String persistenceId, JournalReply.Snapshot stored) {
        var metadata = new SnapshotMetadata(persistenceId, stored.sequenceNr(), stored.timestamp());
        var wrapper = serialization.deserialize(stored.bytes(), Snapshot.class);
        if (wrapper.isSuccess()) {
            return CompletableFuture.completedStage(
                    SelectedSnapshot.create(metadata, wrapper.get().data()));
        }
        return CompletableFuture.supplyAsync(
                () ->
                        SelectedSnapshot.create(
                                metadata,
                                extension
                                        .history()
                                        .entities()
                                        .readOrRepair(persistenceId, stored.sequenceNr())
                                        .orElseGet(wrapper::get)),
                Thread::startVirtualThread);
    }

    @Override
    public Future<Void> doSaveAsync(SnapshotMetadata metadata, Object snapshot) {
        var serialized = serialization.serialize(new Snapshot(snapshot));
        if (serialized.isFailure()) {
            return FutureConverters.asScala(
                    CompletableFuture.<Void>failedFuture(serialized.failed().get()));
        }
        return FutureConverters.asScala(
                journal.saveSnapshot(
                        new Command.SaveSnapshot(
                                metadata.persistenceId(),
                                metadata.sequenceNr(),
                                metadata.timestamp(),
                                serialized.get())));
    }

    @Override
    public Future<Void> doDeleteAsync(SnapshotMetadata metadata) {
        // Pekko uses timestamp 0 as a wildcard.
        boolean anyTimestamp = metadata.timestamp() == 0;
        var range =
                new SnapshotRange(
                        metadata.sequenceNr(),
                        metadata.sequenceNr(),
                        anyTimestamp ? Long.MIN_VALUE : metadata.timestamp(),
                        anyTimestamp ? Long.MAX_VALUE : metadata.timestamp());
        return FutureConverters.asScala(journal.deleteSnapshots(metadata.persistenceId(), range));
    }

    @Override
    public Future<Void> doDeleteAsync(String persistenceId, SnapshotSelectionCriteria criteria) {
        return FutureConverters.asScala(journal.deleteSnapshots(persistenceId, toRange(criteria)));
    }

    private static SnapshotRange toRange(SnapshotSelectionCriteria criteria) {
        return new SnapshotRange(
                criteria.minSequenceNr(),
                criteria.maxSequenceNr(),
                criteria.minTimestamp(),
                criteria.maxTimestamp());
    }
}
