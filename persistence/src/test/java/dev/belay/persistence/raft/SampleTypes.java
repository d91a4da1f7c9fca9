package dev.belay.persistence.raft;

import dev.belay.model.GuardedEvent;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.ServerName;
import dev.belay.persistence.kryo.KryoTypes;
import java.util.List;
import org.apache.pekko.actor.typed.ActorRef;

/** Sample events for testing {@link RaftJournalPlugin}. */
public final class SampleTypes implements KryoTypes {
    public sealed interface Sample {}

    public record TextEvent(String text) implements Sample {}

    public record ActorRefEvent(ActorRef<String> to) implements Sample {}

    public record GuardedSample(ServerName server, Incarnation incarnation)
            implements Sample, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Grants(server, incarnation));
        }
    }

    /** Deliberately not registered with Kryo, so serializing it fails. */
    public record UnregisteredEvent(String text) implements Sample {}

    /** Registers each event under an arbitrary ID and manifest. */
    @Override
    public void register(Registry registry) {
        registry.persisted(1001, "sample.Said/1", TextEvent.class);
        registry.persisted(1002, "sample.Referred/1", ActorRefEvent.class);
        registry.persisted(1003, "sample.Claimed/1", GuardedSample.class);
    }
}
