package dev.belay.persistence.raft;

import dev.belay.cluster.JournalFeed;
import dev.belay.persistence.raft.history.LogHistory;
import org.apache.pekko.actor.AbstractExtensionId;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.Extension;
import org.apache.pekko.actor.ExtensionIdProvider;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.serialization.SerializationExtension;

/**
 * Gives an actor system access to the node's journal. The journal outlives the system: the node
 * passes it in through {@link JournalSetup}, and closes it after the system terminates.
 */
public final class JournalExtension implements Extension {
    private static final Id ID = new Id();

    private final RaftJournal journal;
    private final LogHistory history;
    private final JournalFeed feed;

    private JournalExtension(ExtendedActorSystem system) {
        journal =
                system.settings()
                        .setup()
                        .get(JournalSetup.class)
                        .orElseThrow(() ->
                                new IllegalStateException(
                                        "The actor system was started without a JournalSetup"))
                        .journal();
        history = new LogHistory(journal.access(), system);
        feed = new RaftFeed(journal, SerializationExtension.get(system), history);
    }

    public static JournalExtension get(ActorSystem<?> system) {
        return ID.get(Adapter.toClassic(system));
    }

    static JournalExtension get(org.apache.pekko.actor.ActorSystem system) {
        return ID.get(system);
    }

    /** Returns the journal, which also handles leases and cluster formation. */
    public RaftJournal journal() {
        return journal;
    }

    /** Returns the events of all entities in global order. */
    public JournalFeed feed() {
        return feed;
    }

    public LogHistory history() {
        return history;
    }

    public static final class Id extends AbstractExtensionId<JournalExtension>
            implements ExtensionIdProvider {
        @Override
        public JournalExtension createExtension(ExtendedActorSystem system) {
            return new JournalExtension(system);
        }

        @Override
        public Id lookup() {
            return ID;
        }
    }
}
