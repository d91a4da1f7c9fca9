package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.persistence.raft.TestVoters;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.io.grpc.Grpc;
import org.apache.ratis.thirdparty.io.grpc.InsecureChannelCredentials;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.stub.StreamObserver;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that a Raft voter acknowledges only entries that are in its log and on its disk, even if
 * requests arrive while it is still writing. Voter "c" is a real Ratis server, and the test
 * impersonates the leaders "a" and "b".
 */
class AcknowledgedEntriesTest {
    private static final int ROUNDS = 5;
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** Slow to write, but still within the request size limit. */
    private static final int LARGE_ENTRY_BYTES = 4_000_000;

    private static final int SMALL_ENTRY_BYTES = 100;
    private static final long NOTHING_COMMITTED = RaftLog.INVALID_LOG_INDEX;

    /** The reply to an append, and the state of the voter's log at the time of the reply. */
    private record AppendOutcome(
            AppendEntriesReplyProto reply, long nextIndex, long flushedIndex) {}

    private final List<ServerSocket> unresponsiveSockets = new ArrayList<>();
    private RaftServer voter;
    private RaftServer.Division division;
    private RaftLog raftLog;
    private ManagedChannel channel;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        var settings = TestVoters.createUnstarted(directory, 3, defaults -> defaults).settings("c");
        var address = Objects.requireNonNull(settings.voters().get("c"));
        int port = portOf(address);
        // Voters "a" and "b" accept connections, but never reply to vote requests.
        for (var leader : List.of("a", "b")) {
            unresponsiveSockets.add(
                    new ServerSocket(
                            portOf(Objects.requireNonNull(settings.voters().get(leader))),
                            0,
                            InetAddress.getLoopbackAddress()));
        }
        var permit = new VotingPermit();
        permit.grant();
        voter =
                RaftServer.newBuilder()
                        .setServerId(RaftPeerId.valueOf("c"))
                        .setGroup(RatisConfig.group(settings))
                        .setProperties(RatisConfig.serverProperties(settings, "127.0.0.1", port))
                        .setParameters(
                                VoterRpc.parameters(
                                        permit,
                                        settings,
                                        new ReceivedSnapshots(settings.directory().resolve("tmp"))))
                        .setStateMachine(new BaseStateMachine())
                        .setOption(RaftStorage.StartupOption.FORMAT)
                        .build();
        voter.start();
        division = voter.getDivision(RatisConfig.DEFAULT_GROUP_ID);
        raftLog = division.getRaftLog();
        channel = Grpc.newChannelBuilder(address, InsecureChannelCredentials.create()).build();
    }

    @AfterEach
    void stop() throws Exception {
        channel.shutdownNow();
        voter.close();
        for (var socket : unresponsiveSockets) {
            socket.close();
        }
    }

    private static int portOf(String address) {
        return Integer.parseInt(address.split(":")[1]);
    }

    @Test
    void storesAllEntriesWhenLongerBatchOverlapsPendingBatch() throws Exception {
        for (int firstIndex = 0; firstIndex < 2 * ROUNDS; firstIndex += 2) {
            var pendingAppend = sendAppend("a", 1, firstIndex, LARGE_ENTRY_BYTES);
            awaitInMemory(firstIndex);

            var longerAppend = sendAppend("a", 1, firstIndex, LARGE_ENTRY_BYTES, SMALL_ENTRY_BYTES);

            assertThat(awaitSuccess(longerAppend).nextIndex()).isEqualTo(firstIndex + 2);
            awaitSuccess(pendingAppend);
        }
    }

    @Test
    void newLeaderEntriesReplaceOldLeaderEntries() throws Exception {
        for (int firstIndex = 0; firstIndex < ROUNDS; firstIndex++) {
            // Voter "a" leads in odd terms, and "b" in even terms.
            long term = 2 * firstIndex + 1;
            var oldAppend = sendAppend("a", term, firstIndex, LARGE_ENTRY_BYTES);
            awaitInMemory(firstIndex);

            awaitSuccess(sendAppend("b", term + 1, firstIndex, SMALL_ENTRY_BYTES));

            assertThat(raftLog.getTermIndex(firstIndex).getTerm()).isEqualTo(term + 1);
            // The old append may succeed or fail, but must complete.
            oldAppend.handle((_, _) -> true).get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        }
    }

    @Test
    void flushesResentEntryBeforeAcknowledging() throws Exception {
        for (int firstIndex = 0; firstIndex < 2 * ROUNDS; firstIndex += 2) {
            var pendingAppend =
                    sendAppend("a", 1, firstIndex, LARGE_ENTRY_BYTES, SMALL_ENTRY_BYTES);
            awaitInMemory(firstIndex + 1);

            var resentAppend = sendAppend("a", 1, firstIndex + 1, SMALL_ENTRY_BYTES);

            assertThat(awaitSuccess(resentAppend).flushedIndex())
                    .isGreaterThanOrEqualTo(firstIndex + 1);
            awaitSuccess(pendingAppend);
        }
    }

    /**
     * A candidate in Ratis delays an incoming append until its own election has ended. Meanwhile,
     * another voter may request a vote for a newer term. If the candidate grants that vote, the
     * append is from an outdated term and must not be acknowledged.
     */
    @Test
    void doesNotAcknowledgeEntryAfterVotingInNewerTerm() throws Exception {
        for (int round = 0; round < ROUNDS; round++) {
            await().atMost(TIMEOUT).until(() -> division.getInfo().isCandidate());
            long term = division.getInfo().getCurrentTerm() + 1;
            var lastEntry = Optional.ofNullable(raftLog.getLastEntryTermIndex());

            var lateAppend = sendAppend("b", term, (int) raftLog.getNextIndex(), SMALL_ENTRY_BYTES);
            spinUntil(() -> division.getInfo().getCurrentTerm() == term);
            boolean granted = requestVote("a", term + 1, lastEntry);

            boolean acknowledged =
                    lateAppend
                            .handle((outcome, _) -> outcome != null && isSuccess(outcome))
                            .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            assertThat(granted && acknowledged).isFalse();
        }
    }

    /**
     * Only "c" received the entry from leader "a". Leader "b" has committed a different entry at
     * that index.
     */
    @Test
    void heartbeatDoesNotCommitEntryThatLeaderLacks() throws Exception {
        awaitSuccess(sendAppend("a", 1, 0, SMALL_ENTRY_BYTES));

        awaitSuccess(sendAppend(withCommitIndex(0, appendRequest("b", 2, 0))));

        assertThat(raftLog.getLastCommittedIndex()).isEqualTo(NOTHING_COMMITTED);
        awaitSuccess(sendAppend("b", 2, 0, SMALL_ENTRY_BYTES));
        assertThat(raftLog.getTermIndex(0).getTerm()).isEqualTo(2);
    }

    /** Entry 0 is the same on "b" and "c", but leader "b" has committed a different entry 1. */
    @Test
    void appendDoesNotCommitEntryBeyondItsBatch() throws Exception {
        awaitSuccess(sendAppend("a", 1, 0, SMALL_ENTRY_BYTES, SMALL_ENTRY_BYTES));

        var firstRequest =
                appendRequest("b", 1, 0, SMALL_ENTRY_BYTES).toBuilder().setLeaderTerm(2).build();
        awaitSuccess(sendAppend(withCommitIndex(1, firstRequest)));

        assertThat(raftLog.getLastCommittedIndex()).isZero();
        awaitSuccess(sendAppend("b", 2, 1, SMALL_ENTRY_BYTES));
        assertThat(raftLog.getTermIndex(1).getTerm()).isEqualTo(2);
    }

    private static AppendEntriesRequestProto withCommitIndex(
            long index, AppendEntriesRequestProto request) {
        return request.toBuilder().setLeaderCommit(index).build();
    }

    private boolean requestVote(String candidate, long term, Optional<TermIndex> lastEntry) {
        var request =
                RequestVoteRequestProto.newBuilder()
                        .setServerRequest(requestHeader(candidate))
                        .setCandidateTerm(term);
        lastEntry.ifPresent(entry -> request.setCandidateLastEntry(entry.toProto()));
        return RaftServerProtocolServiceGrpc.newBlockingStub(channel)
                .withDeadlineAfter(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                .requestVote(request.build())
                .getServerReply()
                .getSuccess();
    }

    private static boolean isSuccess(AppendOutcome outcome) {
        return outcome.reply().getResult() == AppendResult.SUCCESS;
    }

    /** Waits until an entry is in the in-memory log, though not necessarily on disk. */
    private void awaitInMemory(int index) {
        spinUntil(() -> raftLog.getNextIndex() > index);
    }

    private static void spinUntil(Callable<Boolean> condition) {
        await().atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofNanos(1))
                .until(condition);
    }

    private static AppendOutcome awaitSuccess(CompletableFuture<AppendOutcome> future)
            throws Exception {
        var outcome = future.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        assertThat(isSuccess(outcome)).isTrue();
        return outcome;
    }

    private CompletableFuture<AppendOutcome> sendAppend(
            String leader, long term, int firstIndex, int... entrySizes) {
        return sendAppend(appendRequest(leader, term, firstIndex, entrySizes));
    }

    /** Sends the request on a new stream, as a leader does after a reconnect. */
    private CompletableFuture<AppendOutcome> sendAppend(AppendEntriesRequestProto request) {
        var outcome = new CompletableFuture<AppendOutcome>();
        var requestStream =
                RaftServerProtocolServiceGrpc.newStub(channel)
                        .appendEntries(
                                new StreamObserver<>() {
                                    @Override
                                    public void onNext(AppendEntriesReplyProto reply) {
                                        long flushedIndex = raftLog.getFlushIndex();
                                        outcome.complete(
                                                new AppendOutcome(
                                                        reply,
                                                        raftLog.getNextIndex(),
                                                        flushedIndex));
                                    }

                                    @Override
                                    public void onError(Throwable failure) {
                                        outcome.completeExceptionally(failure);
                                    }

                                    @Override
                                    public void onCompleted() {
                                        outcome.cancel(false);
                                    }
                                });
        requestStream.onNext(request);
        return outcome;
    }

    private AppendEntriesRequestProto appendRequest(
            String leader, long term, int firstIndex, int... entrySizes) {
        var request =
                AppendEntriesRequestProto.newBuilder()
                        .setServerRequest(requestHeader(leader))
                        .setLeaderTerm(term)
                        .setLeaderCommit(NOTHING_COMMITTED);
        if (firstIndex > 0) {
            request.setPreviousLog(
                    TermIndexProto.newBuilder()
                            .setIndex(firstIndex - 1)
                            .setTerm(raftLog.getTermIndex(firstIndex - 1).getTerm()));
        }
        for (int i = 0; i < entrySizes.length; i++) {
            request.addEntries(
                    LogEntryProto.newBuilder()
                            .setTerm(term)
                            .setIndex(firstIndex + i)
                            .setStateMachineLogEntry(
                                    StateMachineLogEntryProto.newBuilder()
                                            .setClientId(ClientId.emptyClientId().toByteString())
                                            .setLogData(
                                                    ByteString.copyFrom(new byte[entrySizes[i]]))));
        }
        return request.build();
    }

    private static RaftRpcRequestProto requestHeader(String sender) {
        return RaftRpcRequestProto.newBuilder()
                .setRequestorId(ByteString.copyFromUtf8(sender))
                .setReplyId(ByteString.copyFromUtf8("c"))
                .setRaftGroupId(
                        RaftGroupIdProto.newBuilder()
                                .setId(RatisConfig.DEFAULT_GROUP_ID.toByteString()))
                .build();
    }
}
