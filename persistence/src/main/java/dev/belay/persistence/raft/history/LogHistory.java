package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Projection;
import dev.belay.persistence.kryo.KryoSerializer;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.serialization.Serialization;
import org.apache.pekko.serialization.SerializationExtension;

/** One node's access to the past of the journal. This class is thread-safe. */
public final class LogHistory {
    private final JournalAccess journal;
    private final Serialization serialization;
    private final Checkpoints checkpoints;
    private final ArchiveReader archive;

    public LogHistory(JournalAccess journal, ActorSystem system) {
        this.journal = journal;
        serialization = SerializationExtension.get(system);
        checkpoints =
                new Checkpoints(
                        journal, KryoSerializer.codec(Adapter.toTyped(system)), this::onDamage);
        archive = new ArchiveReader(journal, this::onDamage);
    }

    private void onDamage(String description) {
        journal.damageNotice().report(description);
    }

    /**
     * Describes the damaged checkpoint, snapshot or archive file that this node has met within a
     * day. This method blocks.
     */
    public Optional<String> recentDamage() {
        return journal.damageNotice().recent();
    }

    public JournalAccess journal() {
        return journal;
    }

    public Checkpoints checkpoints() {
        return checkpoints;
    }

    public ArchiveReader archive() {
        return archive;
    }

    public StoredEvents events() {
        return new StoredEvents(journal, serialization);
    }

    public EntityStates entities() {
        return new EntityStates(journal, serialization, this::onDamage);
    }

    /** Returns the time of the newest event, even if it is trimmed. */
    public Instant lastEventAt() {
        var extent = journal.extent();
        return extent.newestOffset() > extent.trimmedTo()
                ? events().timeAt(extent.newestOffset())
                : checkpoints.headers().stream()
                        .findFirst()
                        .map(CheckpointHeader::lastEventAt)
                        .orElse(Instant.EPOCH);
    }

    /**
     * Creates the trimmer.
     *
     * @param projections creates each empty read model, by the name under which it is stored
     */
    public LogTrimmer newTrimmer(TrimPolicy policy, Map<String, Supplier<Projection>> projections) {
        return new LogTrimmer(this, policy, projections);
    }

    /**
     * Creates the writer of a voter's archive.
     *
     * @param renderer returns an event as one line, without secrets
     */
    public ArchiveWriter newArchiveWriter(
            TrimPolicy policy, Function<JournalFeed.Entry, String> renderer) {
        return new ArchiveWriter(this, policy, renderer);
    }
}
