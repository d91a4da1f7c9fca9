package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Projection;
import dev.belay.os.TimeMark;
import dev.belay.persistence.kryo.KryoSerializer;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.serialization.Serialization;
import org.apache.pekko.serialization.SerializationExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One node's access to the past of the journal. This class is thread-safe. */
public final class LogHistory {
    private static final Logger LOG = LoggerFactory.getLogger(LogHistory.class);
    private static final Duration DAMAGE_DISPLAY_TIME = Duration.ofDays(1);

    private final JournalAccess journal;
    private final Serialization serialization;
    private final Checkpoints checkpoints;
    private final ArchiveReader archive;
    private volatile Optional<Damage> lastDamage = Optional.empty();

    private record Damage(String description, TimeMark foundAt) {}

    public LogHistory(JournalAccess journal, ActorSystem system) {
        this.journal = journal;
        serialization = SerializationExtension.get(system);
        checkpoints =
                new Checkpoints(
                        journal, KryoSerializer.codec(Adapter.toTyped(system)), this::onDamage);
        archive = new ArchiveReader(journal, this::onDamage);
    }

    private void onDamage(String description) {
        if (!recentDamage().equals(Optional.of(description))) {
            LOG.warn("Cluster log: {}", description);
            lastDamage = Optional.of(new Damage(description, TimeMark.now()));
        }
    }

    /**
     * Describes the damaged checkpoint, snapshot or archive file that this node has met within a
     * day.
     */
    public Optional<String> recentDamage() {
        return lastDamage
                .filter(damage -> !damage.foundAt().isOlderThan(DAMAGE_DISPLAY_TIME))
                .map(Damage::description);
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
