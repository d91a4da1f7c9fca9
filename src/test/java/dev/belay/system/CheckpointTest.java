package dev.belay.system;

import static dev.belay.system.ProjectionCheck.assertCheckpointAndTailEqualFullReplay;
import static dev.belay.system.ProjectionCheck.replay;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.bench.LabAging;
import dev.belay.bench.SyntheticHistory;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Secret;
import dev.belay.decision.access.SecretHash;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.task.SavedActivity;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.feature.activity.ActivityDepth;
import dev.belay.feature.activity.ActivityProjection;
import dev.belay.feature.history.LogKeeper;
import dev.belay.feature.status.EventView;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.JournalEvent;
import dev.belay.model.VmName;
import dev.belay.model.spec.CloudInit;
import dev.belay.model.spec.VmSpec;
import dev.belay.node.Projections;
import dev.belay.persistence.raft.OfflineJournal;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.history.EntityStates;
import dev.belay.persistence.raft.history.JournalAccess;
import dev.belay.persistence.raft.history.JournalCopy;
import dev.belay.persistence.raft.history.LogHistory;
import dev.belay.persistence.raft.history.TrimPolicy;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.DamageNotice;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.voter.RaftLogCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.commons.support.ReflectionSupport;

/** Trims the logs of all releases and generated ones, with the product's own code but no node. */
class CheckpointTest {
    private static final TrimPolicy POLICY =
            new TrimPolicy(10, Duration.ofDays(1), Duration.ofDays(36_500), 1 << 30);
    private static final Instant START = Instant.parse("2027-01-01T00:00:00Z");

    @TempDir Path directory;

    @SuppressWarnings("NullAway.Init")
    private RaftLogCopy log;

    @SuppressWarnings("NullAway.Init")
    private OfflineJournal journal;

    @SuppressWarnings("NullAway.Init")
    private LogHistory history;

    private void open(Path journalDirectory) throws IOException {
        log = LabAging.read(journalDirectory);
        journal = LabAging.open(log);
        journal.upgradeToNewestVersion();
        history = journal.history();
    }

    private void openRelease(String release) throws IOException {
        Script.run(
                "tar",
                "-xf",
                "releases/" + release + "/data.tar.xz",
                "-C",
                directory.toString(),
                "bravo/data/journal");
        try (var groups = Files.list(directory.resolve("bravo/data/journal/raft"))) {
            // The first release has another group ID.
            var group = groups.findFirst().orElseThrow();
            Files.move(group, group.resolveSibling("be1a9000-0000-4000-8000-000000000002"));
        }
        open(directory.resolve("bravo/data/journal"));
    }

    @AfterEach
    void close() throws IOException {
        journal.close();
        log.close();
    }

    private List<JournalFeed.Entry> untrimmedEntries() {
        var extent = history.journal().extent();
        var entries = new ArrayList<JournalFeed.Entry>();
        history.events().forEach(extent.trimmedTo() + 1, extent.newestOffset(), entries::add);
        return entries;
    }

    private void poll(TrimPolicy policy, Instant now) {
        var keeper = new LogKeeper(history, policy, Projections.ALL, () -> true, Duration.ZERO);
        keeper.poll(now);
        assertThat(keeper.problem()).isEmpty();
    }

    /** Writes two checkpoints a day apart, after which the whole log is trimmed. */
    private void trimAll(TrimPolicy policy, Instant now) {
        poll(policy, now);
        poll(policy, now.plus(policy.checkpointAge()));
        var extent = history.journal().extent();
        assertThat(extent.trimmedTo()).isEqualTo(extent.newestOffset());
    }

    private void addHours(int first, int count) throws IOException {
        var generator = new SyntheticHistory(3, journal::append);
        if (first == 0) {
            generator.begin(START);
        }
        for (int hour = first; hour < first + count; hour++) {
            generator.addHour(START.plus(Duration.ofHours(hour)));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "126c844",
                "0.1.0",
                "0.2.0",
                "0.2.0/accounts",
                "0.3.0",
                "0.4.0",
                "0.4.0/accounts"
            })
    void recordedLogLosesNothing(String release) throws IOException {
        openRelease(release);
        addHours(0, 2);
        var entries = untrimmedEntries();
        var entities = history.entities();
        var states = entities.persistenceIds().stream().collect(toMap(id -> id, entities::stateOf));
        assertCheckpointAndTailEqualFullReplay(entries, release.hashCode(), 25);

        trimAll(POLICY, Instant.now());

        assertThat(states)
                .allSatisfy(
                        (id, state) -> assertThat(entities.stateOf(id)).as(id).isEqualTo(state));
        assertThat(archivedLines()).isEqualTo(entries.stream().map(EventView::toLine).toList());
        assertThat(history.lastEventAt())
                .isEqualTo(((JournalEvent) entries.getLast().event()).at());
        Projections.ALL.forEach((name, factory) ->
                assertThat(history.checkpoints().load(name, entries.size()).orElseThrow().records())
                        .isEqualTo(replay(factory.get(), entries).save()));
    }

    private List<String> archivedLines() {
        var lines = new ArrayList<String>();
        long end = history.journal().extent().trimmedTo();
        while (lines.size() < end) {
            var page = history.archive().read(lines.size() + 1, Optional.empty(), end);
            assertThat(page.first()).isEqualTo(lines.size() + 1);
            lines.addAll(page.lines());
        }
        return lines;
    }

    @Test
    void archiveHasNoSecret() throws IOException {
        openRelease("0.4.0/accounts");
        journal.append(
                Singletons.ALERT_RECEIVERS.persistenceId(),
                List.of(
                        new AlertReceivers.ReceiverSet(
                                START,
                                new AlertReceivers.WebhookReceiver(
                                        "chat",
                                        new Secret("http://127.0.0.1/hook-secret"),
                                        "json"))));
        var secrets =
                untrimmedEntries().stream()
                        .flatMap(entry -> secretsIn(entry.event()))
                        .filter(secret -> !secret.isEmpty())
                        .distinct()
                        .toList();

        trimAll(POLICY, Instant.now());

        assertThat(secrets).hasSizeGreaterThan(5);
        assertThat(String.join("\n", archivedLines())).doesNotContain(secrets);
    }

    private static Stream<String> secretsIn(Object value) {
        return switch (value) {
            case Secret secret -> Stream.of(secret.value());
            case SecretHash hash -> Stream.of(hash.hash());
            case Optional<?> optional -> optional.stream().flatMap(CheckpointTest::secretsIn);
            case Collection<?> items -> items.stream().flatMap(CheckpointTest::secretsIn);
            case Record record ->
                    Stream.of(record.getClass().getRecordComponents())
                            .flatMap(component ->
                                    secretsIn(
                                            ReflectionSupport.invokeMethod(
                                                    component.getAccessor(), record)));
            default -> Stream.empty();
        };
    }

    @Test
    void cloudInitDataOfDeletedVmIsNeitherArchivedNorCheckpointed() throws IOException {
        open(directory);
        var cloudInit =
                new CloudInit(
                        Optional.empty(),
                        List.of(),
                        Optional.of("#!/bin/sh\nlogin hunter2"),
                        Optional.empty());
        var spec = VmSpec.of(new VmName("web"), 64).withCloudInit(Optional.of(cloudInit));
        journal.append(
                "vm|web",
                List.of(
                        new VmEvent.VmCreated(START, spec, DesiredState.STOPPED),
                        new VmEvent.VmDeleted(START, Epoch.NONE)));

        trimAll(new TrimPolicy(1, Duration.ofDays(1), Duration.ofDays(400), 1 << 30), START);

        assertThat(archivedLines().toString()).contains("userData").doesNotContain("hunter2");
        assertThat(history.entities().stateOf("vm|web").toString()).doesNotContain("hunter2");
        Projections.ALL
                .keySet()
                .forEach(name ->
                        assertThat(history.checkpoints().load(name, 2).orElseThrow().toString())
                                .contains("web")
                                .doesNotContain("hunter2"));
    }

    @Test
    void clockThatIsBrieflyAheadExpiresNothing() throws IOException {
        var policy = new TrimPolicy(10, Duration.ofDays(1), Duration.ofDays(400), 1 << 30);
        open(directory);
        addHours(0, 2);
        trimAll(policy, START);

        addHours(20_000, 1);
        poll(policy, START.plus(Duration.ofHours(20_001)));

        assertThat(log.archive().files().getFirst().first()).isEqualTo(1);
    }

    @Test
    void eventFromFutureDoesNotHoldUpExpiry() throws IOException {
        var policy = new TrimPolicy(10, Duration.ofDays(1), Duration.ofHours(5), 1 << 30);
        open(directory);
        addHours(0, 1);
        addHours(20_000, 1);
        poll(policy, START.plus(Duration.ofHours(1)));

        for (int hour = 1; hour < 10; hour++) {
            addHours(hour, 1);
            poll(policy, START.plus(Duration.ofHours(hour + 1)));
            assertThat(log.archive().files().getFirst().first() == 1)
                    .as("the first file exists after hour %d", hour)
                    .isEqualTo(hour < 8);
        }
    }

    @Test
    void clockThatIsBehindTwiceExpiresNothing() throws IOException {
        var policy = new TrimPolicy(10, Duration.ofDays(1), Duration.ofDays(400), 1 << 30);
        open(directory);
        for (int hour : List.of(0, -100_000, 1, 2)) {
            addHours(hour, 1);
            poll(policy, START.plus(Duration.ofHours(3)));
        }

        poll(policy, START.minus(Duration.ofDays(700)));

        assertThat(log.archive().files().getFirst().first()).isEqualTo(1);
    }

    @Test
    void expiredEventsAfterFileFromFutureAreNotReportedAsLost() throws IOException {
        open(directory);
        for (int hour : List.of(0, 20_000, 1, 2, 3, 4)) {
            addHours(hour, 1);
            poll(POLICY, START.plus(Duration.ofHours(5)));
        }
        var files = log.archive().files();
        Files.delete(log.archive().pathOf(files.get(0)));
        Files.delete(log.archive().pathOf(files.get(2)));

        poll(POLICY, START.plus(Duration.ofHours(5)));

        assertThat(log.archive().files()).contains(files.get(1)).doesNotContain(files.get(2));
        assertThat(history.recentDamage()).isEmpty();
    }

    @Test
    void damagedEntitySnapshotIsRepairedFromAnotherVoter() throws IOException {
        open(directory);
        addHours(0, 2);
        trimAll(POLICY, START);
        var own = history.journal();
        var expected = history.entities().stateOf("vm|aged0");
        var intact = own.snapshot("vm|aged0", Long.MAX_VALUE).orElseThrow();
        log.apply(new Command.SaveSnapshot("vm|aged0", intact.sequenceNr(), 0, new byte[3]));
        var withPeer =
                new JournalAccess() {
                    @Override
                    public JournalReply query(Query query) {
                        return own.query(query);
                    }

                    @Override
                    public void submit(Command command) {
                        own.submit(command);
                    }

                    @Override
                    public List<JournalCopy> otherCopies() {
                        return List.of(_ -> intact);
                    }

                    @Override
                    public Optional<ArchiveDirectory> archive() {
                        return own.archive();
                    }

                    @Override
                    public DamageNotice damageNotice() {
                        return own.damageNotice();
                    }
                };
        var reports = new ArrayList<String>();

        var state =
                new EntityStates(withPeer, history.entities().serialization(), reports::add)
                        .stateOf("vm|aged0");

        assertThat(state).isEqualTo(expected);
        assertThat(reports).singleElement().asString().contains("vm|aged0 is damaged");
        assertThat(history.entities().stateOf("vm|aged0"))
                .as("without the other voter")
                .isEqualTo(expected);
    }

    @Test
    void scheduledBackupsDoNotDisplaceActions() throws IOException {
        open(directory);
        addHours(0, 400);

        var activities =
                replay(new ActivityProjection(ActivityDepth.FULL), untrimmedEntries())
                        .save()
                        .stream()
                        .flatMap(record ->
                                record instanceof SavedActivity.ListedActivity listed
                                        ? Stream.of(listed)
                                        : Stream.empty())
                        .collect(
                                Collectors.partitioningBy(SavedActivity.ListedActivity::isRoutine));

        assertThat(activities.get(true))
                .hasSize(1000)
                .allMatch(listed -> listed.activity().text().startsWith("Back up"));
        assertThat(activities.get(false))
                .first()
                .extracting(listed -> listed.activity().at())
                .isEqualTo(START);
    }

    @Test
    void entityIsNeverReplayedWithoutItsTrimmedEvents() throws IOException {
        open(directory);
        addHours(0, 2);
        assertThatThrownBy(() -> log.apply(new Command.Trim(5)))
                .hasMessageContaining("has no snapshot");
        trimAll(POLICY, START);

        long sequenceNr =
                history.journal().snapshot("vm|aged0", Long.MAX_VALUE).orElseThrow().sequenceNr();
        log.apply(new Command.SaveSnapshot("vm|aged0", sequenceNr, 0, new byte[3]));

        assertThatThrownBy(() -> history.entities().stateOf("vm|aged0"))
                .isInstanceOf(JournalFeed.TrimmedException.class);
        assertThatThrownBy(() -> history.events().forEach(1, 1, _ -> {}))
                .isInstanceOf(JournalFeed.TrimmedException.class);
        addHours(2, 1);
        poll(POLICY, START);
        addHours(3, 1);
        var keeper = new LogKeeper(history, POLICY, Projections.ALL, () -> true, Duration.ZERO);
        IntStream.range(0, 3).forEach(_ -> keeper.poll(START));
        assertThat(keeper.problem()).isPresent();
    }

    @ParameterizedTest
    @ValueSource(strings = {"checkpoint", "checkpoint-part"})
    void damagedCheckpointIsReplacedByOlderOneAndStopsTrimming(String id) throws IOException {
        open(directory);
        for (int hour = 0; hour < 2; hour++) {
            addHours(hour, 1);
            poll(POLICY, START);
        }
        long trimmedTo = history.journal().extent().trimmedTo();
        var newest = history.journal().snapshot(id, Long.MAX_VALUE).orElseThrow();
        var bytes = newest.bytes().clone();
        bytes[bytes.length / 2] ^= 1;
        log.apply(new Command.SaveSnapshot(id, newest.sequenceNr(), 0, bytes));

        // The projections are stored in no fixed order, so the last part can be any one's.
        assertThat(Projections.ALL.keySet())
                .map(name -> history.checkpoints().load(name, trimmedTo).orElseThrow().offset())
                .filteredOn(offset -> offset == trimmedTo)
                .hasSize(id.equals("checkpoint") ? Projections.ALL.size() : 1);
        assertThat(history.recentDamage()).get().asString().contains("Checkpoint 2 is damaged");
        addHours(2, 1);
        poll(POLICY, START);
        assertThat(history.journal().extent().trimmedTo()).isEqualTo(trimmedTo);
        addHours(3, 1);
        poll(POLICY, START);
        assertThat(history.journal().extent().trimmedTo()).isGreaterThan(trimmedTo);
    }

    @Test
    void archiveExpiresAndReportsWhatIsMissing() throws IOException {
        var policy = new TrimPolicy(10, Duration.ofDays(1), Duration.ofHours(5), 1 << 30);
        open(directory);
        for (int hour = 0; hour < 10; hour++) {
            addHours(hour, 1);
            poll(policy, START.plus(Duration.ofHours(hour + 1)));
        }
        // A clock that is years ahead expires nothing more.
        trimAll(policy, START.plus(Duration.ofDays(5000)));
        var files = log.archive().files();
        long end = files.getLast().last();
        assertThat(files).hasSize(6);
        assertThat(history.archive().read(1, Optional.empty(), end))
                .returns(1L, JournalFeed.ArchivePage::wanted)
                .returns(files.getFirst().first(), JournalFeed.ArchivePage::first);
        assertThat(history.archive().read(1, Optional.of(START.plus(Duration.ofHours(9))), end))
                .returns(files.getLast().first(), JournalFeed.ArchivePage::wanted)
                .returns(files.getLast().first(), JournalFeed.ArchivePage::first);

        var torn = files.get(2);
        Files.write(log.archive().pathOf(torn), Arrays.copyOf(log.archive().read(torn), 100));

        assertThat(history.archive().read(torn.first(), Optional.empty(), end))
                .returns(torn.first(), JournalFeed.ArchivePage::wanted)
                .returns(torn.last() + 1, JournalFeed.ArchivePage::first);
        assertThat(history.recentDamage()).get().asString().contains(torn.name());

        poll(policy, START.plus(Duration.ofHours(10)));

        assertThat(journal.history().recentDamage())
                .as("after a restart")
                .get()
                .asString()
                .contains("lost", "offsets %d and %d".formatted(torn.first(), torn.last()));
    }
}
