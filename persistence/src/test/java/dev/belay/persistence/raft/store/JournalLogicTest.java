package dev.belay.persistence.raft.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.JournalGuard.Admits;
import dev.belay.model.JournalGuard.Fences;
import dev.belay.model.JournalGuard.Grants;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.StoredEvent;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the journal's state machine logic on a single store, without Raft. */
class JournalLogicTest {
    private static final ServerName ALPHA = new ServerName("alpha");

    @TempDir Path directory;
    private JournalStore store;
    private JournalLogic logic;
    private long raftIndex;

    @BeforeEach
    void open() throws IOException {
        store = JournalStore.open(directory.resolve("journal.mv"));
        logic = new JournalLogic(store, List.of("a", "b", "c"));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private JournalReply apply(UUID requestId, Command command) {
        return ReplyCodec.decode(
                logic.apply(
                        ++raftIndex,
                        CommandCodec.encode(new CommandCodec.Request(requestId, command))));
    }

    private JournalReply apply(Command command) {
        return apply(UUID.randomUUID(), command);
    }

    private JournalReply append(
            String entityId, long firstSequenceNr, int count, JournalGuard... guards) {
        var events =
                java.util.stream.LongStream.range(firstSequenceNr, firstSequenceNr + count)
                        .mapToObj(i -> new StoredEvent(i, bytes(entityId + "-" + i)))
                        .toList();
        return apply(
                new Command.Append(
                        entityId, "w", entityId.startsWith("vm|"), events, List.of(guards)));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private long highestSequenceNr(String entityId) {
        return ((JournalReply.HighestSequenceNr) logic.query(new Query.HighestSequenceNr(entityId)))
                .sequenceNr();
    }

    /**
     * Reads the history, a single stream that combines the events of many event-sourced actors
     * (entities).
     */
    private List<HistoryEntry> history(long from, int maxEvents, int maxBytes) {
        return ((JournalReply.History) logic.query(new Query.History(from, maxEvents, maxBytes)))
                .entries();
    }

    private Verdict renewLease(long incarnation) {
        return ((JournalReply.Lease) logic.query(new Query.RenewLease("alpha", incarnation)))
                .verdict();
    }

    private static JournalGuard vmStartGuard(long incarnation) {
        return new Grants(ALPHA, new Incarnation(incarnation));
    }

    private static JournalGuard admitGuard(long incarnation) {
        return new Admits(ALPHA, new Incarnation(incarnation));
    }

    private static JournalGuard suspectGuard(long incarnation) {
        return new JournalGuard.Suspects(ALPHA, new Incarnation(incarnation));
    }

    private static JournalGuard trustGuard(long incarnation) {
        return new JournalGuard.Trusts(ALPHA, new Incarnation(incarnation));
    }

    private static JournalGuard fenceGuard(long incarnation) {
        return new Fences(ALPHA, new Incarnation(incarnation));
    }

    private static final JournalReply DONE = new JournalReply.Done();

    @Nested
    class Appending {
        @Test
        void rejectsUsedSequenceNrButAllowsGaps() {
            assertThat(append("vm|a", 1, 3)).isEqualTo(DONE);
            assertThat(append("vm|a", 3, 1)).isEqualTo(new JournalReply.Conflict(3));
            assertThat(append("vm|a", 5, 1)).isEqualTo(DONE);
            assertThat(append("vm|a", 4, 1)).isEqualTo(new JournalReply.Conflict(5));
            assertThat(highestSequenceNr("vm|a")).isEqualTo(5);
        }

        @Test
        void separatesEntitiesWithCommonIdPrefix() {
            append("vm|a", 1, 2);
            append("vm|ab", 1, 2);
            var query = new Query.Events("vm|a", 0, Long.MAX_VALUE, 100, 1 << 20);
            assertThat(((JournalReply.Events) logic.query(query)).events()).hasSize(2);
            apply(new Command.DeleteTo("vm|a", Long.MAX_VALUE));
            assertThat(((JournalReply.Events) logic.query(query)).events()).isEmpty();
            assertThat(highestSequenceNr("vm|a")).isEqualTo(2);
            assertThat(history(1, 100, 1 << 20))
                    .extracting(HistoryEntry::persistenceId)
                    .containsExactly("vm|ab", "vm|ab");
        }

        @Test
        void limitsPagesByCountOrBytes() {
            append("vm|a", 1, 10);
            var byCount = new Query.Events("vm|a", 3, 8, 4, 1 << 20);
            assertThat(((JournalReply.Events) logic.query(byCount)).events())
                    .extracting(StoredEvent::sequenceNr)
                    .containsExactly(3L, 4L, 5L, 6L);
            var byBytes = new Query.Events("vm|a", 3, 8, 100, 1);
            assertThat(((JournalReply.Events) logic.query(byBytes)).events()).hasSize(1);
        }

        @Test
        void excludesShardingEventsFromHistory() {
            append("/sharding/vmCoordinator", 1, 2);
            append("vm|a", 1, 1);
            append("/sharding/vmCoordinator", 3, 2);
            append("vm|b", 1, 1);
            assertThat(history(1, 100, 1 << 20))
                    .extracting(HistoryEntry::offset, HistoryEntry::persistenceId)
                    .containsExactly(
                            org.assertj.core.groups.Tuple.tuple(1L, "vm|a"),
                            org.assertj.core.groups.Tuple.tuple(2L, "vm|b"));
            assertThat(history(2, 100, 1 << 20)).hasSize(1);
            assertThat(history(3, 100, 1 << 20)).isEmpty();
        }

        @Test
        void retryOfRefusedRequestIsRefusedAgain() {
            var requestId = UUID.randomUUID();
            var guardedAppend =
                    new Command.Append(
                            "vm|a",
                            "w",
                            true,
                            List.of(new StoredEvent(1, bytes("x"))),
                            List.of(vmStartGuard(1)));
            var refusal = apply(requestId, guardedAppend);
            assertThat(refusal).isInstanceOf(JournalReply.GuardRefused.class);
            append("server|alpha", 1, 1, admitGuard(1));
            // A delayed duplicate must be refused too, because the entity has already received a
            // refusal. A new request would pass the guard now.
            assertThat(apply(requestId, guardedAppend)).isEqualTo(refusal);
            assertThat(highestSequenceNr("vm|a")).isZero();
        }

        @Test
        void remembersOnlyLast4096Requests() {
            for (int i = 1; i <= 5000; i++) {
                append("vm|a", i, 1);
            }
            assertThat(store.map(Table.REQUESTS)).hasSize(4096);
            assertThat(store.map(Table.REQUEST_ORDER)).hasSize(4096);
        }

        @Test
        void rejectsMalformedAppendAndStoresNothing() {
            assertThat(append("vm|a", 0, 1)).isInstanceOf(JournalReply.Malformed.class);
            assertThat(append("vm|\0", 1, 1)).isInstanceOf(JournalReply.Malformed.class);
            assertThat(store.map(Table.EVENTS)).isEmpty();
        }
    }

    @Nested
    class Versions {
        @Test
        void defaultsToFirstVersion() {
            assertThat(logic.clusterVersion()).isEqualTo(ClusterVersion.FIRST);
        }

        @Test
        void versionAdvancesAndNeverDecreases() {
            assertThat(apply(new Command.UpgradeVersion(2))).isEqualTo(DONE);
            assertThat(logic.clusterVersion()).isEqualTo(2);
            assertThat(apply(new Command.UpgradeVersion(2))).isEqualTo(DONE);
            assertThat(apply(new Command.UpgradeVersion(1))).isEqualTo(DONE);
            assertThat(logic.clusterVersion()).isEqualTo(2);
        }

        /** If this voter skipped a command that other voters apply, their states would diverge. */
        @Test
        void throwsInsteadOfSkippingUnknownCommand() {
            append("vm|a", 1, 1);
            var unknownCommand = CommandCodec.encode(request(new Command.RegisterVoter("a")));
            unknownCommand[17] = 99; // The command code follows the codec version and request ID.

            assertThatThrownBy(() -> logic.apply(2, unknownCommand))
                    .isInstanceOf(UnknownCommandException.class)
                    .hasMessageContaining("Unknown command 99")
                    .hasMessageContainingAll("newer version", "Install");
            assertThatThrownBy(() -> apply(new Command.UpgradeVersion(ClusterVersion.NEWEST + 1)))
                    .isInstanceOf(UnknownCommandException.class);
            assertThat(highestSequenceNr("vm|a")).isEqualTo(1);
        }

        private static CommandCodec.Request request(Command command) {
            return new CommandCodec.Request(UUID.randomUUID(), command);
        }
    }

    /**
     * Tests guards, which the journal evaluates together with an append. The {@code Grants} guard
     * checks that a server is allowed to start VMs. The other guards change a server's status.
     *
     * <p>Each guard names a server's incarnation, a number that increases each time the server is
     * admitted to the cluster.
     */
    @Nested
    class Guards {
        @Test
        void onlyNewestAdmittedIncarnationCanStartVms() {
            assertThat(append("vm|a", 1, 1, vmStartGuard(1)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
            assertThat(append("server|alpha", 1, 1, admitGuard(1))).isEqualTo(DONE);
            assertThat(append("vm|a", 1, 1, vmStartGuard(1))).isEqualTo(DONE);
            assertThat(append("server|alpha", 2, 1, admitGuard(2))).isEqualTo(DONE);
            assertThat(append("vm|a", 2, 1, vmStartGuard(1)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
            assertThat(append("vm|a", 2, 1, vmStartGuard(3)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
            assertThat(append("vm|a", 2, 1, vmStartGuard(2))).isEqualTo(DONE);
        }

        @Test
        void fencedServerCannotStartVmsUntilNextIncarnation() {
            append("server|alpha", 1, 1, admitGuard(1));
            assertThat(append("server|alpha", 2, 1, fenceGuard(1))).isEqualTo(DONE);
            assertThat(append("vm|a", 1, 1, vmStartGuard(1)))
                    .isEqualTo(
                            new JournalReply.GuardRefused(
                                    "Grants[server=alpha, incarnation=#1] does not hold: alpha is fenced up to #1"));
            assertThat(append("server|alpha", 3, 1, admitGuard(1)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
            assertThat(append("server|alpha", 3, 1, admitGuard(2))).isEqualTo(DONE);
            assertThat(append("vm|a", 1, 1, vmStartGuard(2))).isEqualTo(DONE);
        }

        @Test
        void fencingAlwaysSucceedsAndIsPermanent() {
            assertThat(append("server|alpha", 1, 1, fenceGuard(5))).isEqualTo(DONE);
            assertThat(append("server|alpha", 2, 1, fenceGuard(3))).isEqualTo(DONE);
            assertThat(append("server|alpha", 3, 1, admitGuard(5)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
            assertThat(append("server|alpha", 3, 1, admitGuard(6))).isEqualTo(DONE);
        }

        @Test
        void evaluatesGuardsOfOneAppendInOrder() {
            assertThat(append("vm|a", 1, 1, admitGuard(1), vmStartGuard(1))).isEqualTo(DONE);
            assertThat(append("vm|a", 2, 1, fenceGuard(1), vmStartGuard(1)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
            // The refused append had no effect, so the server is not fenced.
            assertThat(append("vm|a", 2, 1, vmStartGuard(1))).isEqualTo(DONE);
        }

        @Test
        void suspicionBlocksVmStartsAndLeasesUntilCleared() {
            append("server|alpha", 1, 1, admitGuard(1));
            assertThat(append("server|alpha", 2, 1, suspectGuard(1))).isEqualTo(DONE);
            assertThat(renewLease(1)).isEqualTo(Verdict.SUSPECTED);
            assertThat(append("vm|a", 1, 1, vmStartGuard(1)))
                    .isEqualTo(
                            new JournalReply.GuardRefused(
                                    "Grants[server=alpha, incarnation=#1] does not hold: alpha is doubted"));
            assertThat(append("server|alpha", 3, 1, trustGuard(1))).isEqualTo(DONE);
            assertThat(renewLease(1)).isEqualTo(Verdict.GRANTED);
            assertThat(append("vm|a", 1, 1, vmStartGuard(1))).isEqualTo(DONE);
        }

        @Test
        void fencedOrReplacedIncarnationCannotBeSuspectedOrTrusted() {
            append("server|alpha", 1, 1, admitGuard(1));
            append("server|alpha", 2, 1, suspectGuard(1));
            append("server|alpha", 3, 1, fenceGuard(1));
            assertThat(renewLease(1)).isEqualTo(Verdict.FENCED);
            assertThat(append("server|alpha", 4, 1, trustGuard(1)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
            append("server|alpha", 4, 1, admitGuard(2));
            assertThat(renewLease(2)).isEqualTo(Verdict.GRANTED);
            assertThat(append("server|alpha", 5, 1, suspectGuard(1)))
                    .isInstanceOf(JournalReply.GuardRefused.class);
        }

        @Test
        void leaseVerdictReflectsAdmissionAndFencing() {
            assertThat(renewLease(1)).isEqualTo(Verdict.UNKNOWN);
            append("server|alpha", 1, 1, admitGuard(2));
            assertThat(renewLease(1)).isEqualTo(Verdict.FENCED);
            assertThat(renewLease(2)).isEqualTo(Verdict.GRANTED);
            assertThat(renewLease(3)).isEqualTo(Verdict.UNKNOWN);
            append("server|alpha", 2, 1, fenceGuard(2));
            assertThat(renewLease(2)).isEqualTo(Verdict.FENCED);
            assertThat(renewLease(0)).isEqualTo(Verdict.UNKNOWN);
        }
    }

    /**
     * Tests when a node may found (create) a Pekko cluster. A run ID identifies one boot of a
     * node's process.
     */
    @Nested
    class FoundingPermission {
        private final UUID runIdA = UUID.randomUUID();
        private final UUID runIdB = UUID.randomUUID();

        private void boot(String... nodes) {
            for (var node : nodes) {
                apply(new Command.RecordBoot(node, UUID.randomUUID()));
            }
        }

        private JournalReply requestFounding(String node, UUID runId) {
            return apply(new Command.FoundCluster(node, runId, false));
        }

        @Test
        void requiresMajorityOfVotersToHaveBooted() {
            apply(new Command.RecordBoot("a", runIdA));
            boot("x", "y"); // These nodes are not voters.
            assertThat(requestFounding("a", runIdA))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
            boot("b");
            assertThat(requestFounding("a", runIdA)).isEqualTo(new JournalReply.FoundingGranted(1));
            assertThat(logic.generation()).isEqualTo(1);
        }

        @Test
        void canRequireAllVotersToHaveBooted() {
            apply(new Command.RecordBoot("a", runIdA));
            boot("b");
            assertThat(apply(new Command.FoundCluster("a", runIdA, true)))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
            boot("c");
            assertThat(apply(new Command.FoundCluster("a", runIdA, true)))
                    .isEqualTo(new JournalReply.FoundingGranted(1));
        }

        @Test
        void isGrantedOnceWhenThreeVotersBootTogether() {
            apply(new Command.RecordBoot("a", runIdA));
            apply(new Command.RecordBoot("b", runIdB));
            boot("c");
            assertThat(requestFounding("a", runIdA)).isEqualTo(new JournalReply.FoundingGranted(1));
            assertThat(requestFounding("b", runIdB))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
        }

        @Test
        void isGrantedAgainWhenFounderRetries() {
            apply(new Command.RecordBoot("a", runIdA));
            boot("b");
            assertThat(requestFounding("a", runIdA)).isEqualTo(new JournalReply.FoundingGranted(1));
            assertThat(requestFounding("a", runIdA)).isEqualTo(new JournalReply.FoundingGranted(1));
            apply(new Command.RecordJoin("a", runIdA));
            assertThat(requestFounding("a", runIdA))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
        }

        @Test
        void isRefusedForRunIdOfEarlierBoot() {
            apply(new Command.RecordBoot("a", runIdA));
            boot("a", "b", "c");
            assertThat(requestFounding("a", runIdA))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
        }

        @Test
        void isRefusedUntilMostVotersHaveRebooted() {
            apply(new Command.RecordBoot("a", runIdA));
            apply(new Command.RecordBoot("b", runIdB));
            requestFounding("a", runIdA);
            apply(new Command.RecordJoin("a", runIdA));
            apply(new Command.RecordJoin("b", runIdB));
            var runIdC = UUID.randomUUID();
            apply(new Command.RecordBoot("c", runIdC));
            assertThat(requestFounding("c", runIdC))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
            boot("a", "b");
            assertThat(requestFounding("c", runIdC)).isEqualTo(new JournalReply.FoundingGranted(2));
        }

        @Test
        void ignoresDelayedDuplicateOfEarlierBoot() {
            apply(new Command.RecordBoot("a", runIdA));
            boot("b");
            requestFounding("a", runIdA);
            apply(new Command.RecordJoin("a", runIdA));
            apply(new Command.RecordBoot("a", runIdA));
            boot("b");
            assertThat(requestFounding("a", runIdA))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
            apply(new Command.RecordBoot("a", runIdB));
            apply(new Command.RecordJoin("a", runIdB));
            apply(new Command.RecordBoot("a", runIdA));
            var newRunIdB = UUID.randomUUID();
            apply(new Command.RecordBoot("b", newRunIdB));
            assertThat(requestFounding("b", newRunIdB))
                    .isInstanceOf(JournalReply.FoundingRefused.class);
        }
    }
}
