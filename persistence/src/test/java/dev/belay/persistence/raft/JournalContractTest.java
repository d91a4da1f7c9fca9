package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.persistence.raft.SampleTypes.ActorRefEvent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.LongStream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.persistence.AtomicWrite;
import org.apache.pekko.persistence.DeleteMessagesSuccess;
import org.apache.pekko.persistence.JournalProtocol.DeleteMessagesTo;
import org.apache.pekko.persistence.JournalProtocol.RecoverySuccess;
import org.apache.pekko.persistence.JournalProtocol.ReplayMessages;
import org.apache.pekko.persistence.JournalProtocol.ReplayedMessage;
import org.apache.pekko.persistence.JournalProtocol.WriteMessageRejected;
import org.apache.pekko.persistence.JournalProtocol.WriteMessageSuccess;
import org.apache.pekko.persistence.JournalProtocol.WriteMessages;
import org.apache.pekko.persistence.JournalProtocol.WriteMessagesSuccessful$;
import org.apache.pekko.persistence.Persistence;
import org.apache.pekko.persistence.PersistentEnvelope;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.testkit.javadsl.TestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Runs the cases of Pekko's journal compatibility suite (JournalSpec) against a journal with three
 * Raft voters.
 */
class JournalContractTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final long UNBOUNDED = Long.MAX_VALUE;

    private static TestVoters voters;
    private static JournalActorSystem node;
    private static ActorRef journal;

    private final String writerUuid = UUID.randomUUID().toString();
    private final String persistenceId = "contract-" + writerUuid;
    private TestKit sender;
    private TestKit receiver;

    @BeforeAll
    static void start(@TempDir Path directory) {
        voters = JournalActorSystem.startVoters(directory);
        node = new JournalActorSystem(voters.journal("a"));
        journal = Persistence.get(node.system).journalFor("", ConfigFactory.empty());
    }

    @AfterAll
    static void stop() {
        node.close();
        voters.close();
    }

    @BeforeEach
    void writeFiveEvents() {
        sender = new TestKit(node.system);
        receiver = new TestKit(node.system);
        var writes = new ArrayList<PersistentEnvelope>();
        LongStream.rangeClosed(1, 3)
                .forEach(i -> writes.add(AtomicWrite.apply(persistentRepr("a-" + i, i))));
        writes.add(
                AtomicWrite.apply(
                        CollectionConverters.asScala(
                                        List.of(persistentRepr("a-4", 4), persistentRepr("a-5", 5)))
                                .toList()));
        write(writes);
        for (long i = 1; i <= 5; i++) {
            assertWritten(i, "a-" + i);
        }
    }

    private PersistentRepr persistentRepr(Object payload, long sequenceNr) {
        return PersistentRepr.apply(
                payload, sequenceNr, persistenceId, "", false, sender.getRef(), writerUuid);
    }

    private void write(List<PersistentEnvelope> writes) {
        journal.tell(
                new WriteMessages(
                        CollectionConverters.asScala(writes).toList(), sender.getRef(), 1),
                ActorRef.noSender());
        sender.expectMsg(TIMEOUT, WriteMessagesSuccessful$.MODULE$);
    }

    private void assertWritten(long sequenceNr, Object payload) {
        var written = sender.expectMsgClass(TIMEOUT, WriteMessageSuccess.class).persistent();
        assertThat(written.sequenceNr()).isEqualTo(sequenceNr);
        assertThat(written.payload()).isEqualTo(payload);
        assertThat(written.persistenceId()).isEqualTo(persistenceId);
        assertThat(written.writerUuid()).isEqualTo(writerUuid);
    }

    private void replay(long from, long to, long maxCount) {
        journal.tell(
                new ReplayMessages(from, to, maxCount, persistenceId, receiver.getRef()),
                ActorRef.noSender());
    }

    private void expectReplayed(long... sequenceNrs) {
        for (long i : sequenceNrs) {
            var replayed = receiver.expectMsgClass(TIMEOUT, ReplayedMessage.class).persistent();
            assertThat(replayed.sequenceNr()).isEqualTo(i);
            assertThat(replayed.payload()).isEqualTo("a-" + i);
            assertThat(replayed.persistenceId()).isEqualTo(persistenceId);
            assertThat(replayed.writerUuid()).isEqualTo(writerUuid);
            assertThat(replayed.deleted()).isFalse();
        }
        receiver.expectMsg(TIMEOUT, new RecoverySuccess(5));
    }

    @Test
    void replaysAll() {
        replay(1, UNBOUNDED, UNBOUNDED);
        expectReplayed(1, 2, 3, 4, 5);
    }

    @Test
    void replaysFromLowerBound() {
        replay(3, UNBOUNDED, UNBOUNDED);
        expectReplayed(3, 4, 5);
    }

    @Test
    void replaysToUpperBound() {
        replay(1, 3, UNBOUNDED);
        expectReplayed(1, 2, 3);
    }

    @Test
    void replaysUpToMaxCount() {
        replay(1, UNBOUNDED, 3);
        expectReplayed(1, 2, 3);
    }

    @Test
    void replaysBetweenBounds() {
        replay(2, 3, UNBOUNDED);
        expectReplayed(2, 3);
    }

    @Test
    void replaysBetweenBoundsUpToMaxCount() {
        replay(2, 5, 2);
        expectReplayed(2, 3);
    }

    @Test
    void replaysOneEventWhenBoundsAreEqual() {
        replay(2, 2, UNBOUNDED);
        expectReplayed(2);
    }

    @Test
    void replaysOneEventWhenMaxCountIsOne() {
        replay(2, 4, 1);
        expectReplayed(2);
    }

    @Test
    void replaysNothingWhenMaxCountIsZero() {
        replay(2, 4, 0);
        expectReplayed();
    }

    @Test
    void replaysNothingWhenLowerBoundExceedsUpperBound() {
        replay(3, 2, UNBOUNDED);
        expectReplayed();
    }

    @Test
    void replaysNothingWhenNothingWasWritten() {
        journal.tell(
                new ReplayMessages(0, UNBOUNDED, UNBOUNDED, "non-existing-pid", receiver.getRef()),
                ActorRef.noSender());
        receiver.expectMsg(TIMEOUT, new RecoverySuccess(0));
    }

    @Test
    void doesNotReplayDeletedEvents() {
        var replyProbe = new TestKit(node.system);
        var eventStreamProbe = new TestKit(node.system);
        node.system.eventStream().subscribe(eventStreamProbe.getRef(), DeleteMessagesTo.class);
        var delete = new DeleteMessagesTo(persistenceId, 3, replyProbe.getRef());

        journal.tell(delete, ActorRef.noSender());

        eventStreamProbe.fishForMessage(TIMEOUT, "published delete command", delete::equals);
        replyProbe.expectMsg(TIMEOUT, new DeleteMessagesSuccess(3));
        replay(1, UNBOUNDED, UNBOUNDED);
        expectReplayed(4, 5);
        replyProbe.expectNoMessage(Duration.ofMillis(200));
    }

    @Test
    void deletionKeepsHighestSequenceNr() {
        replay(0, UNBOUNDED, UNBOUNDED);
        expectReplayed(1, 2, 3, 4, 5);
        journal.tell(
                new DeleteMessagesTo(persistenceId, 3, receiver.getRef()), ActorRef.noSender());
        receiver.expectMsg(TIMEOUT, new DeleteMessagesSuccess(3));
        replay(0, UNBOUNDED, UNBOUNDED);
        expectReplayed(4, 5);
    }

    @Test
    void deletingAllEventsKeepsHighestSequenceNr() {
        replay(0, UNBOUNDED, UNBOUNDED);
        expectReplayed(1, 2, 3, 4, 5);
        journal.tell(
                new DeleteMessagesTo(persistenceId, UNBOUNDED, receiver.getRef()),
                ActorRef.noSender());
        receiver.expectMsg(TIMEOUT, new DeleteMessagesSuccess(UNBOUNDED));
        replay(0, UNBOUNDED, UNBOUNDED);
        expectReplayed();
    }

    @Test
    void rejectsNonSerializableEvent() {
        var notSerializable =
                new Object() {
                    @Override
                    public String toString() {
                        return "not serializable";
                    }
                };
        write(
                List.of(
                        AtomicWrite.apply(persistentRepr("b-6", 6)),
                        AtomicWrite.apply(persistentRepr(notSerializable, 7)),
                        AtomicWrite.apply(persistentRepr("b-8", 8))));
        assertWritten(6, "b-6");
        var rejected = sender.expectMsgClass(TIMEOUT, WriteMessageRejected.class);
        assertThat(rejected.message().sequenceNr()).isEqualTo(7);
        assertThat(rejected.message().payload()).isSameAs(notSerializable);
        assertThat(rejected.cause()).isInstanceOf(java.io.NotSerializableException.class);
        assertWritten(8, "b-8");
    }

    @Test
    void serializesEventThatContainsActorRef() {
        org.apache.pekko.actor.typed.ActorRef<String> ref = Adapter.toTyped(sender.getRef());
        write(List.of(AtomicWrite.apply(persistentRepr(new ActorRefEvent(ref), 6))));
        assertWritten(6, new ActorRefEvent(ref));
        replay(6, UNBOUNDED, UNBOUNDED);
        assertThat(receiver.expectMsgClass(TIMEOUT, ReplayedMessage.class).persistent().payload())
                .isEqualTo(new ActorRefEvent(ref));
        receiver.expectMsg(TIMEOUT, new RecoverySuccess(6));
    }

    @Test
    void returnsMetadata() {
        write(List.of(AtomicWrite.apply(persistentRepr("m-6", 6).withMetadata("meta-data"))));
        assertWritten(6, "m-6");
        replay(6, 6, 1);
        var replayed = receiver.expectMsgClass(TIMEOUT, ReplayedMessage.class).persistent();
        assertThat(replayed.metadata().get()).isEqualTo("meta-data");
        receiver.expectMsg(TIMEOUT, new RecoverySuccess(6));
    }
}
