package dev.belay.persistence.raft;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.GuardedEvent;
import dev.belay.model.JournalEvent;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.RaftLogCopy;
import java.io.IOException;
import java.util.List;
import java.util.UUID;
import java.util.function.BiConsumer;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.serialization.SerializationExtension;

/** Reads and appends the events in a {@link RaftLogCopy}, without a running node. */
public final class OfflineJournal implements AutoCloseable {
    private static final int PAGE_EVENTS = 500;
    private static final int PAGE_BYTES = 1 << 20;

    private final RaftLogCopy log;
    private final String writerId = UUID.randomUUID().toString();

    /** Provides Pekko's serializers. It opens no port. */
    private final ActorSystem system;

    /**
     * Creates the journal.
     *
     * @param nodeConfig lists the serializable types
     */
    public OfflineJournal(RaftLogCopy log, Config nodeConfig) {
        this.log = log;
        var config =
                ConfigFactory.parseString(
                                "pekko { actor.provider = local, loggers = [], loglevel = OFF, stdout-loglevel = OFF }")
                        .withFallback(nodeConfig.withOnlyPath("belay.kryo"))
                        .withFallback(ConfigFactory.defaultReference());
        system =
                ActorSystem.create(
                        "offline",
                        ActorSystemSetup.create(
                                BootstrapSetup.create(config), KryoSerializer.setup()));
    }

    /** Passes all events, with their persistence IDs, in the order in which they were stored. */
    public void forEachEvent(BiConsumer<String, Object> consumer) {
        long offset = 1;
        while (log.query(new Query.History(offset, PAGE_EVENTS, PAGE_BYTES))
                        instanceof JournalReply.History(var page)
                && !page.isEmpty()) {
            for (var entry : page) {
                var stored =
                        SerializationExtension.get(system)
                                .deserialize(entry.event().bytes(), PersistentRepr.class)
                                .get();
                consumer.accept(entry.persistenceId(), stored.payload());
            }
            offset = page.getLast().offset() + 1;
        }
    }

    public void append(String persistenceId, JournalEvent event) throws IOException {
        if (!(log.query(new Query.HighestSequenceNr(persistenceId))
                instanceof JournalReply.HighestSequenceNr(var highest))) {
            throw new IOException("Cannot read the events of " + persistenceId);
        }
        var stored =
                PersistentRepr.apply(
                        event,
                        highest + 1,
                        persistenceId,
                        "",
                        false,
                        ActorRef.noSender(),
                        writerId);
        var bytes = SerializationExtension.get(system).serialize(stored).get();
        log.apply(
                new Command.Append(
                        persistenceId,
                        writerId,
                        true,
                        List.of(new StoredEvent(highest + 1, bytes)),
                        event instanceof GuardedEvent guarded ? guarded.guards() : List.of()));
    }

    public void upgradeToNewestVersion() throws IOException {
        for (int version = ClusterVersion.FIRST + 1; version <= ClusterVersion.NEWEST; version++) {
            log.apply(new Command.UpgradeVersion(version));
        }
    }

    @Override
    public void close() {
        system.terminate();
    }
}
