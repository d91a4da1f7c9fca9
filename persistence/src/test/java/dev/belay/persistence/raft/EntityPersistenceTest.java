package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.JournalFeed;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.SampleTypes.GuardedSample;
import dev.belay.persistence.raft.SampleTypes.Sample;
import dev.belay.persistence.raft.SampleTypes.TextEvent;
import dev.belay.persistence.raft.SampleTypes.UnregisteredEvent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.Done;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.persistence.typed.PersistenceId;
import org.apache.pekko.persistence.typed.javadsl.CommandHandler;
import org.apache.pekko.persistence.typed.javadsl.EventHandler;
import org.apache.pekko.persistence.typed.javadsl.EventSourcedBehavior;
import org.apache.pekko.persistence.typed.javadsl.RetentionCriteria;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests event-sourced actors that run on two nodes and share one Raft journal. */
class EntityPersistenceTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static TestVoters voters;
    private static JournalActorSystem nodeA;
    private static JournalActorSystem nodeB;

    private final String persistenceId = "vm|" + UUID.randomUUID();

    @BeforeAll
    static void start(@TempDir Path directory) {
        voters = JournalActorSystem.startVoters(directory);
        nodeA = new JournalActorSystem(voters.journal("a"));
        nodeB = new JournalActorSystem(voters.journal("b"));
    }

    @AfterAll
    static void stop() {
        nodeA.close();
        nodeB.close();
        voters.close();
    }

    /** Persists the event, then replies. */
    private record Persist(Sample event, ActorRef<Done> replyTo) {}

    /** Counts its events, and takes snapshots of the count. */
    private static final class Counter extends EventSourcedBehavior<Persist, Sample, Long> {
        Counter(String persistenceId) {
            super(PersistenceId.ofUniqueId(persistenceId));
        }

        @Override
        public Long emptyState() {
            return 0L;
        }

        @Override
        public CommandHandler<Persist, Sample, Long> commandHandler() {
            return (_, command) ->
                    Effect()
                            .persist(command.event())
                            .thenRun(() -> command.replyTo().tell(Done.done()));
        }

        @Override
        public EventHandler<Long, Sample> eventHandler() {
            return (count, _) -> count + 1;
        }

        @Override
        public RetentionCriteria retentionCriteria() {
            return RetentionCriteria.snapshotEvery(5, 2);
        }
    }

    private ActorRef<Persist> spawnEntity(JournalActorSystem node) {
        Behavior<Persist> counter = Behaviors.setup(_ -> new Counter(persistenceId));
        return Adapter.spawnAnonymous(node.system, counter);
    }

    private static TestProbe<Done> probe(JournalActorSystem node) {
        return TestProbe.create(Adapter.toTyped(node.system));
    }

    private static void persist(JournalActorSystem node, ActorRef<Persist> entity, Sample event) {
        var probe = probe(node);
        entity.tell(new Persist(event, probe.ref()));
        probe.expectMessage(TIMEOUT, Done.done());
    }

    @Test
    void staleWriterFailsAndStops() {
        var entityOnA = spawnEntity(nodeA);
        persist(nodeA, entityOnA, new TextEvent("one"));
        var entityOnB = spawnEntity(nodeB);
        persist(nodeB, entityOnB, new TextEvent("two"));

        // The entity on node A has seen only the first event.
        var probe = probe(nodeA);
        entityOnA.tell(new Persist(new TextEvent("late"), probe.ref()));
        probe.expectTerminated(entityOnA, TIMEOUT);

        persist(nodeB, entityOnB, new TextEvent("three"));
        assertThat(storedTexts()).containsExactly("one", "two", "three");
    }

    /**
     * The event's guard (precondition) fails, because the journal has never admitted the server
     * "ghost".
     */
    @Test
    void rejectsEventWhenGuardFails() {
        var entity = spawnEntity(nodeA);
        persist(nodeA, entity, new TextEvent("one"));
        var probe = probe(nodeA);
        var guardedEvent = new GuardedSample(new ServerName("ghost"), new Incarnation(1));
        entity.tell(new Persist(guardedEvent, probe.ref()));
        probe.expectTerminated(entity, TIMEOUT);
        assertThat(storedTexts()).containsExactly("one");
    }

    @Test
    void rejectsUnregisteredEvent() {
        var entity = spawnEntity(nodeA);
        var probe = probe(nodeA);
        entity.tell(new Persist(new UnregisteredEvent("x"), probe.ref()));
        probe.expectTerminated(entity, TIMEOUT);
        assertThat(storedTexts()).isEmpty();
    }

    @Test
    void recoversEventsAndSnapshotsOnAnotherNode() {
        var entityOnA = spawnEntity(nodeA);
        for (int i = 1; i <= 12; i++) {
            persist(nodeA, entityOnA, new TextEvent("w" + i));
        }
        var entityOnB = spawnEntity(nodeB);
        persist(nodeB, entityOnB, new TextEvent("w13"));
        assertThat(storedTexts()).hasSize(13).endsWith("w13");
    }

    @Test
    void feedReportsNewEventsInOrder() {
        var feed = JournalExtension.get(Adapter.toTyped(nodeB.system)).feed();
        var appendCount = new AtomicInteger();
        var unsubscribe = feed.addAppendListener(appendCount::incrementAndGet);
        long initialOffset = feed.newestOffset();
        var entity = spawnEntity(nodeA);
        persist(nodeA, entity, new TextEvent("x"));
        persist(nodeA, entity, new TextEvent("y"));

        await().atMost(TIMEOUT).until(() -> feed.newestOffset() >= initialOffset + 2);
        await().atMost(TIMEOUT).until(() -> appendCount.get() > 0);
        assertThat(storedTexts()).containsExactly("x", "y");
        assertThat(entityEntries(feed))
                .extracting(JournalFeed.Entry::sequenceNr)
                .containsExactly(1L, 2L);
        unsubscribe.run();
    }

    private List<JournalFeed.Entry> entityEntries(JournalFeed feed) {
        return TestVoters.awaitResult(feed.read(1, 10_000)).stream()
                .filter(entry -> entry.persistenceId().equals(persistenceId))
                .toList();
    }

    /**
     * Returns the entity's events from node B's copy of the journal, once that copy has caught up.
     */
    private List<String> storedTexts() {
        long highestSequenceNr =
                TestVoters.awaitResult(voters.journal("b").highestSequenceNr(persistenceId));
        var feed = JournalExtension.get(Adapter.toTyped(nodeB.system)).feed();
        await().atMost(TIMEOUT)
                .until(() -> {
                    var storedEntries = entityEntries(feed);
                    return highestSequenceNr == 0
                            || (!storedEntries.isEmpty()
                                    && storedEntries.getLast().sequenceNr() == highestSequenceNr);
                });
        return entityEntries(feed).stream()
                .map(entry -> ((TextEvent) entry.event()).text())
                .toList();
    }
}
