package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.persistence.raft.SampleTypes.ActorRefEvent;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.persistence.DeleteSnapshotSuccess;
import org.apache.pekko.persistence.DeleteSnapshotsSuccess;
import org.apache.pekko.persistence.Persistence;
import org.apache.pekko.persistence.SaveSnapshotSuccess;
import org.apache.pekko.persistence.SelectedSnapshot;
import org.apache.pekko.persistence.SnapshotMetadata;
import org.apache.pekko.persistence.SnapshotProtocol.DeleteSnapshot;
import org.apache.pekko.persistence.SnapshotProtocol.DeleteSnapshots;
import org.apache.pekko.persistence.SnapshotProtocol.LoadSnapshot;
import org.apache.pekko.persistence.SnapshotProtocol.LoadSnapshotResult;
import org.apache.pekko.persistence.SnapshotProtocol.SaveSnapshot;
import org.apache.pekko.persistence.SnapshotSelectionCriteria;
import org.apache.pekko.testkit.javadsl.TestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import scala.Option;

/**
 * Runs the cases of Pekko's snapshot store compatibility suite (SnapshotStoreSpec) against three
 * voters.
 */
class SnapshotContractTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final long UNBOUNDED = Long.MAX_VALUE;
    private static final SnapshotSelectionCriteria LATEST = SnapshotSelectionCriteria.latest();

    private static TestVoters voters;
    private static JournalActorSystem node;
    private static ActorRef store;

    private final String persistenceId = "snapshots-" + UUID.randomUUID();
    private final List<SnapshotMetadata> savedSnapshots = new ArrayList<>();
    private TestKit sender;

    @BeforeAll
    static void start(@TempDir Path directory) {
        voters = JournalActorSystem.startVoters(directory);
        node = new JournalActorSystem(voters.journal("a"));
        store = Persistence.get(node.system).snapshotStoreFor("", ConfigFactory.empty());
    }

    @AfterAll
    static void stop() {
        node.close();
        voters.close();
    }

    @BeforeEach
    void saveFiveSnapshots() {
        sender = new TestKit(node.system);
        for (int i = 1; i <= 5; i++) {
            savedSnapshots.add(save(SnapshotMetadata.apply(persistenceId, i + 10), "s-" + i));
        }
    }

    private SnapshotMetadata save(SnapshotMetadata metadata, Object snapshot) {
        send(new SaveSnapshot(metadata, snapshot));
        return sender.expectMsgClass(TIMEOUT, SaveSnapshotSuccess.class).metadata();
    }

    private void send(Object message) {
        store.tell(message, sender.getRef());
    }

    private void assertLoadsNothing(
            String id, SnapshotSelectionCriteria criteria, long toSequenceNr) {
        send(new LoadSnapshot(id, criteria, toSequenceNr));
        sender.expectMsg(TIMEOUT, new LoadSnapshotResult(Option.empty(), toSequenceNr));
    }

    private void assertLoadsNthSnapshot(
            SnapshotSelectionCriteria criteria, long toSequenceNr, int n) {
        send(new LoadSnapshot(persistenceId, criteria, toSequenceNr));
        var expected = SelectedSnapshot.create(savedSnapshots.get(n - 1), "s-" + n);
        sender.expectMsg(TIMEOUT, new LoadSnapshotResult(Option.apply(expected), toSequenceNr));
    }

    private static SnapshotSelectionCriteria upTo(long sequenceNr) {
        return SnapshotSelectionCriteria.create(sequenceNr, UNBOUNDED);
    }

    private static SnapshotSelectionCriteria upTo(SnapshotMetadata metadata) {
        return SnapshotSelectionCriteria.create(metadata.sequenceNr(), metadata.timestamp());
    }

    @Test
    void loadsNothingForUnknownId() {
        assertLoadsNothing("invalid", LATEST, UNBOUNDED);
    }

    @Test
    void loadsNothingOutsideTimestampRange() {
        assertLoadsNothing(
                persistenceId, SnapshotSelectionCriteria.create(UNBOUNDED, 100), UNBOUNDED);
    }

    @Test
    void loadsNothingOutsideSequenceNrRange() {
        assertLoadsNothing(persistenceId, upTo(7), UNBOUNDED);
        assertLoadsNothing(persistenceId, LATEST, 7);
    }

    @Test
    void loadsLatestSnapshot() {
        assertLoadsNthSnapshot(LATEST, UNBOUNDED, 5);
    }

    @Test
    void loadsLatestUpToSequenceNr() {
        assertLoadsNthSnapshot(upTo(13), UNBOUNDED, 3);
        assertLoadsNthSnapshot(LATEST, 13, 3);
    }

    @Test
    void loadsLatestUpToSequenceNrAndTimestamp() {
        assertLoadsNthSnapshot(upTo(savedSnapshots.get(2)), UNBOUNDED, 3);
        assertLoadsNthSnapshot(
                SnapshotSelectionCriteria.create(UNBOUNDED, savedSnapshots.get(2).timestamp()),
                13,
                3);
    }

    @Test
    void deletesSnapshotBySequenceNr() {
        var eventStreamProbe = new TestKit(node.system);
        node.system.eventStream().subscribe(eventStreamProbe.getRef(), DeleteSnapshot.class);
        var metadata = SnapshotMetadata.apply(persistenceId, savedSnapshots.get(2).sequenceNr(), 0);
        var delete = new DeleteSnapshot(metadata);
        send(delete);
        eventStreamProbe.expectMsg(TIMEOUT, delete);
        sender.expectMsg(TIMEOUT, new DeleteSnapshotSuccess(metadata));
        assertLoadsNthSnapshot(upTo(metadata.sequenceNr()), UNBOUNDED, 2);
    }

    @Test
    void deletesAllUpToSequenceNrAndTimestamp() {
        var eventStreamProbe = new TestKit(node.system);
        node.system.eventStream().subscribe(eventStreamProbe.getRef(), DeleteSnapshots.class);
        var delete = new DeleteSnapshots(persistenceId, upTo(savedSnapshots.get(2)));
        send(delete);
        eventStreamProbe.expectMsg(TIMEOUT, delete);
        sender.expectMsg(TIMEOUT, new DeleteSnapshotsSuccess(upTo(savedSnapshots.get(2))));
        assertLoadsNothing(persistenceId, upTo(savedSnapshots.get(2)), UNBOUNDED);
        assertLoadsNthSnapshot(upTo(savedSnapshots.get(3)), UNBOUNDED, 4);
    }

    @Test
    void doesNotDeleteSnapshotNewerThanTimestampBound() {
        var fourth = savedSnapshots.get(3);
        var criteria =
                SnapshotSelectionCriteria.create(fourth.sequenceNr(), fourth.timestamp() - 1);
        send(new DeleteSnapshots(persistenceId, criteria));
        sender.expectMsg(TIMEOUT, new DeleteSnapshotsSuccess(criteria));
        assertLoadsNthSnapshot(upTo(fourth), UNBOUNDED, 4);
    }

    @Test
    void overwritesSnapshotWithSameSequenceNr() {
        var fifth = savedSnapshots.get(4);
        var overwritten = save(fifth, "s-5-modified");
        assertThat(overwritten.sequenceNr()).isEqualTo(fifth.sequenceNr());
        var loaded = load(upTo(fifth.sequenceNr()));
        assertThat(loaded.snapshot()).isEqualTo("s-5-modified");
        assertThat(loaded.metadata().sequenceNr()).isEqualTo(fifth.sequenceNr());
    }

    private SelectedSnapshot load(SnapshotSelectionCriteria criteria) {
        send(new LoadSnapshot(persistenceId, criteria, UNBOUNDED));
        return sender.expectMsgClass(TIMEOUT, LoadSnapshotResult.class).snapshot().get();
    }

    @Test
    void savesLargeSnapshot() {
        var largeSnapshot = "0".repeat(1 << 20);
        save(SnapshotMetadata.apply(persistenceId, 100), largeSnapshot);
        assertThat(load(LATEST).snapshot()).isEqualTo(largeSnapshot);
    }

    @Test
    void serializesSnapshots() {
        org.apache.pekko.actor.typed.ActorRef<String> ref = Adapter.toTyped(sender.getRef());
        save(SnapshotMetadata.apply(persistenceId, 100), new ActorRefEvent(ref));
        assertThat(load(LATEST).snapshot()).isEqualTo(new ActorRefEvent(ref));
    }
}
