package dev.belay.persistence.raft;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.GuardedEvent;
import dev.belay.model.JournalEvent;
import dev.belay.model.JournalGuard;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.history.JournalAccess;
import dev.belay.persistence.raft.history.JournalCopy;
import dev.belay.persistence.raft.history.LogHistory;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.DamageNotice;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.RaftLogCopy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.serialization.SerializationExtension;

/** Reads and appends the events in a {@link RaftLogCopy}, without a running node. */
public final class OfflineJournal implements AutoCloseable {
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

    /** Returns the past of this copy. No other voter is asked. */
    public LogHistory history() {
        return new LogHistory(new Access(log), system);
    }

    private record Access(RaftLogCopy log) implements JournalAccess {
        @Override
        public JournalReply query(Query query) {
            return log.query(query);
        }

        @Override
        public void submit(Command command) {
            try {
                log.apply(command);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public List<JournalCopy> otherCopies() {
            return List.of();
        }

        @Override
        public Optional<ArchiveDirectory> archive() {
            return Optional.of(log.archive());
        }

        @Override
        public DamageNotice damageNotice() {
            return log.damageNotice();
        }
    }

    /** Stores the events in one write. */
    public void append(String persistenceId, List<? extends JournalEvent> events)
            throws IOException {
        if (!(log.query(new Query.HighestSequenceNr(persistenceId))
                instanceof JournalReply.HighestSequenceNr(var highest))) {
            throw new IOException("Cannot read the events of " + persistenceId);
        }
        var serialization = SerializationExtension.get(system);
        var stored = new ArrayList<StoredEvent>();
        var guards = new ArrayList<JournalGuard>();
        for (var event : events) {
            long sequenceNr = highest + stored.size() + 1;
            var repr =
                    PersistentRepr.apply(
                            event,
                            sequenceNr,
                            persistenceId,
                            "",
                            false,
                            ActorRef.noSender(),
                            writerId);
            stored.add(new StoredEvent(sequenceNr, serialization.serialize(repr).get()));
            if (event instanceof GuardedEvent guarded) {
                guards.addAll(guarded.guards());
            }
        }
        log.apply(new Command.Append(persistenceId, writerId, true, stored, guards));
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
