package dev.belay.persistence.raft.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import dev.belay.persistence.raft.store.ArchiveFile;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.store.VoterTable;
import dev.belay.persistence.raft.voter.VoterResponse;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.UUID;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class CodecTest {
    private static final UUID SAMPLE_UUID = new UUID(1, 2);
    private static final byte[] BYTES = {1, 2, 3};
    private static final SnapshotRange RANGE = new SnapshotRange(1, 2, 3, 4);

    static List<Command> commands() {
        var server = new ServerName("alpha");
        var incarnation = new Incarnation(7);
        return List.of(
                new Command.Append(
                        "vm|ä",
                        "writer",
                        true,
                        List.of(new StoredEvent(1, BYTES), new StoredEvent(3, new byte[0])),
                        List.of(
                                new JournalGuard.Grants(server, incarnation),
                                new JournalGuard.Admits(server, incarnation),
                                new JournalGuard.Fences(server, incarnation),
                                new JournalGuard.Suspects(server, incarnation),
                                new JournalGuard.Trusts(server, incarnation))),
                new Command.DeleteTo("vm|a", Long.MAX_VALUE),
                new Command.SaveSnapshot("vm|a", 1, 2, BYTES),
                new Command.DeleteSnapshots("vm|a", RANGE),
                new Command.RecordBoot("a", SAMPLE_UUID),
                new Command.FoundCluster("a", SAMPLE_UUID, true),
                new Command.RecordJoin("a", SAMPLE_UUID),
                new Command.RegisterVoter("a"),
                new Command.ReadmitVoter("a"),
                new Command.UpgradeVersion(2),
                new Command.Trim(1L << 40),
                new Command.Scrub(0));
    }

    static List<Query> queries() {
        return List.of(
                new Query.Events("vm|a", 1, 2, 3, 4),
                new Query.HighestSequenceNr("vm|a"),
                new Query.LoadSnapshot("vm|a", RANGE),
                new Query.RenewLease("alpha", 4),
                new Query.History(1, 2, 3),
                new Query.Status(),
                new Query.VoterRegistration("a"),
                new Query.Extent(),
                new Query.Entities("vm|"),
                new Query.Archive(1, 2));
    }

    static List<JournalReply> replies() {
        var event = new StoredEvent(5, BYTES);
        return List.of(
                new JournalReply.Done(),
                new JournalReply.Conflict(9),
                new JournalReply.GuardRefused("reason"),
                new JournalReply.FoundingGranted(3),
                new JournalReply.FoundingRefused("reason"),
                new JournalReply.Events(List.of(event)),
                new JournalReply.HighestSequenceNr(4),
                new JournalReply.Snapshot(1, 2, BYTES),
                new JournalReply.NoSnapshot(),
                new JournalReply.Lease(Verdict.FENCED),
                new JournalReply.History(List.of(new HistoryEntry(8, "vm|a", event))),
                new JournalReply.Status(1, 2, 1),
                new JournalReply.Status(1, 2, 3),
                new JournalReply.VoterRegistration(
                        new VoterTable.Registration(VoterTable.Participation.READMITTED, 2)),
                new JournalReply.Trimmed(4),
                new JournalReply.Extent(3, 2, 9),
                new JournalReply.Entities(List.of("vm|a", "vm|ä")),
                new JournalReply.Archived(0, Optional.empty(), new byte[0]),
                new JournalReply.Archived(2, Optional.of(new ArchiveFile(3, 7, 100)), BYTES),
                new JournalReply.Malformed("invalid request"));
    }

    private static byte[] encode(Command command) {
        return CommandCodec.encode(new CommandCodec.Request(SAMPLE_UUID, command));
    }

    @ParameterizedTest
    @MethodSource("commands")
    void decodesCommandUnlessTruncatedOrPadded(Command command) {
        assertStrictRoundTrip(
                encode(command), bytes -> CommandCodec.decode(bytes).command(), command);
        assertThat(CommandCodec.decode(encode(command)).id()).isEqualTo(SAMPLE_UUID);
    }

    @ParameterizedTest
    @MethodSource("queries")
    void decodesQueryUnlessTruncatedOrPadded(Query query) {
        assertStrictRoundTrip(QueryCodec.encode(query), QueryCodec::decode, query);
    }

    @ParameterizedTest
    @MethodSource("replies")
    void decodesReplyUnlessTruncatedOrPadded(JournalReply reply) {
        assertStrictRoundTrip(ReplyCodec.encode(reply), ReplyCodec::decode, reply);
    }

    static List<VoterResponse> voterResponses() {
        return List.of(
                new VoterResponse.Read(3, 2, "a", BYTES),
                new VoterResponse.Applied(BYTES),
                new VoterResponse.Redirect("b", "reason"),
                new VoterResponse.Failed("reason"),
                new VoterResponse.LocalRead(BYTES),
                new VoterResponse.LogState(6, -1, BYTES),
                new VoterResponse.FreshnessCounter(7));
    }

    @ParameterizedTest
    @MethodSource("voterResponses")
    void decodesVoterResponseUnlessTruncatedOrPadded(VoterResponse response) {
        assertStrictRoundTrip(response.toBytes(), VoterResponse::decode, response);
    }

    private static void assertStrictRoundTrip(
            byte[] bytes, Function<byte[], Object> decode, Object expected) {
        assertThat(decode.apply(bytes)).usingRecursiveComparison().isEqualTo(expected);
        for (int length = 0; length < bytes.length; length++) {
            var truncated = Arrays.copyOf(bytes, length);
            assertThatThrownBy(() -> decode.apply(truncated))
                    .isInstanceOf(MalformedException.class);
        }
        var padded = Arrays.copyOf(bytes, bytes.length + 1);
        assertThatThrownBy(() -> decode.apply(padded)).isInstanceOf(MalformedException.class);
    }

    @Test
    void corruptInputDecodesOrThrowsMalformedException() {
        var random = new Random(1);
        var validEncodings = commands().stream().map(CodecTest::encode).toList();
        for (int i = 0; i < 20_000; i++) {
            var bytes = validEncodings.get(i % validEncodings.size()).clone();
            for (int flips = 1 + random.nextInt(3); flips > 0; flips--) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            }
            try {
                CommandCodec.decode(bytes);
            } catch (MalformedException expected) {
                assertThat(expected.getMessage()).isNotEmpty();
            }
        }
    }

    @Test
    void rejectsHugeLengthBeforeAllocating() {
        var bytes = new WireWriter().i32(Integer.MAX_VALUE).toBytes();
        assertThatThrownBy(() -> new WireReader(bytes).bytes())
                .isInstanceOf(MalformedException.class)
                .hasMessageContaining("2147483647 more bytes, but 0 are left");
        assertThatThrownBy(() -> new WireReader(bytes).list(8, () -> 0L))
                .isInstanceOf(MalformedException.class);
    }
}
