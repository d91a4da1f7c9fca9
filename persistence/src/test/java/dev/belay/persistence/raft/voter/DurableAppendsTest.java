package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.Test;

/**
 * Tests that a follower acknowledges log entries only after they are flushed. A "reply" comes from
 * the local Ratis server, and a "response" is what the leader then receives.
 */
class DurableAppendsTest {
    private static final long TERM = 3;

    private final AtomicLong flushedIndex = new AtomicLong(9);
    private final AtomicLong currentTerm = new AtomicLong(TERM);
    private final DurableAppends appends =
            new DurableAppends(
                    new DurableAppends.Voter() {
                        @Override
                        public long flushedIndex() {
                            return flushedIndex.get();
                        }

                        @Override
                        public boolean isInTerm(long expected) {
                            return currentTerm.get() == expected;
                        }
                    });

    private static AppendEntriesReplyProto successReply(long matchIndex) {
        return AppendEntriesReplyProto.newBuilder()
                .setResult(AppendResult.SUCCESS)
                .setMatchIndex(matchIndex)
                .build();
    }

    private CompletableFuture<AppendEntriesReplyProto> append(
            CompletableFuture<AppendEntriesReplyProto> ratisReply) throws IOException {
        return appends.append(TERM, () -> ratisReply);
    }

    private CompletableFuture<AppendEntriesReplyProto> appendUpTo(long index) throws IOException {
        return append(CompletableFuture.completedFuture(successReply(index)));
    }

    private static AppendEntriesReplyProto awaitResponse(
            CompletableFuture<AppendEntriesReplyProto> response) throws Exception {
        return response.get(1, TimeUnit.MINUTES);
    }

    private static void assertFails(
            CompletableFuture<AppendEntriesReplyProto> response, String expectedMessage) {
        assertThatThrownBy(() -> awaitResponse(response))
                .rootCause()
                .hasMessageContaining(expectedMessage);
    }

    /** A response that is not blocked would arrive well within this timeout. */
    private static void assertPending(CompletableFuture<AppendEntriesReplyProto> response) {
        assertThatThrownBy(() -> response.get(200, TimeUnit.MILLISECONDS))
                .isInstanceOf(TimeoutException.class);
    }

    @Test
    void responseWaitsForEarlierAppends() throws Exception {
        var firstRatisReply = new CompletableFuture<AppendEntriesReplyProto>();
        var firstResponse = append(firstRatisReply);
        var secondResponse = appendUpTo(7);
        assertPending(secondResponse);

        firstRatisReply.complete(successReply(5));

        assertThat(awaitResponse(firstResponse)).isEqualTo(successReply(5));
        assertThat(awaitResponse(secondResponse)).isEqualTo(successReply(7));
    }

    @Test
    void failedAppendDoesNotAffectLaterAppends() throws Exception {
        var failedResponse = append(CompletableFuture.failedFuture(new IOException("disk")));
        assertThatThrownBy(() ->
                        appends.append(
                                TERM,
                                () -> {
                                    throw new IOException("closed");
                                }))
                .hasMessage("closed");

        assertThat(awaitResponse(appendUpTo(7))).isEqualTo(successReply(7));
        assertFails(failedResponse, "disk");
    }

    @Test
    void responseWaitsUntilEntriesAreFlushed() throws Exception {
        flushedIndex.set(6);
        var response = appendUpTo(7);
        assertPending(response);

        flushedIndex.set(7);

        assertThat(awaitResponse(response)).isEqualTo(successReply(7));
    }

    @Test
    void doesNotAcknowledgeLeaderOfOlderTerm() throws Exception {
        currentTerm.set(TERM + 1);

        assertFails(appendUpTo(7), "past term 3");
    }

    @Test
    void stopsWaitingForFlushWhenTermChanges() throws Exception {
        flushedIndex.set(6);
        var response = appendUpTo(7);
        assertPending(response);

        currentTerm.set(TERM + 1);

        assertFails(response, "past term 3");
    }

    @Test
    void forwardsRejectionRegardlessOfTerm() throws Exception {
        currentTerm.set(TERM + 1);
        var rejection =
                AppendEntriesReplyProto.newBuilder().setResult(AppendResult.NOT_LEADER).build();

        assertThat(awaitResponse(append(CompletableFuture.completedFuture(rejection))))
                .isEqualTo(rejection);
    }

    @Test
    void blocksAppendsAndSnapshotsUntilCurrentAppendIsInLog() throws Exception {
        var addedToLog = new CompletableFuture<Boolean>();
        var started = new CompletableFuture<Boolean>();
        var firstThread = startThread(() -> appendAndBlock(started, addedToLog));
        started.get(1, TimeUnit.MINUTES);
        var otherActionStarted = new CompletableFuture<Boolean>();
        var otherThreads =
                List.of(
                        startThread(() -> appendAndBlock(otherActionStarted, addedToLog)),
                        startThread(() ->
                                appends.runBetweenAppends(
                                        () -> otherActionStarted.complete(true))));

        for (var otherThread : otherThreads) {
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> otherThread.getState() == Thread.State.WAITING);
        }
        assertThat(otherActionStarted).isNotDone();
        addedToLog.complete(true);

        firstThread.join();
        for (var otherThread : otherThreads) {
            otherThread.join();
        }
        assertThat(otherActionStarted).isCompletedWithValue(true);
    }

    private boolean appendAndBlock(
            CompletableFuture<Boolean> started, CompletableFuture<Boolean> addedToLog)
            throws IOException {
        var _ =
                appends.append(
                        TERM,
                        () -> {
                            started.complete(true);
                            addedToLog.join();
                            return new CompletableFuture<>();
                        });
        return true;
    }

    private static Thread startThread(DurableAppends.ExclusiveAction action) {
        return Thread.ofPlatform()
                .start(() -> {
                    try {
                        action.run();
                    } catch (Throwable e) {
                        throw new IllegalStateException(e);
                    }
                });
    }

    /**
     * Installing a snapshot makes Ratis drop its queued writes, so their appends would otherwise
     * wait forever.
     */
    @Test
    void pendingAppendsFailWhenSnapshotIsInstalled() throws Exception {
        var droppedAppend = append(new CompletableFuture<>());
        var queuedAppend = appendUpTo(5);

        simulateSnapshotInstall();

        assertFails(droppedAppend, "snapshot");
        assertFails(queuedAppend, "snapshot");
        assertThat(awaitResponse(appendUpTo(7))).isEqualTo(successReply(7));
    }

    private void simulateSnapshotInstall() {
        try {
            appends.runBetweenAppends(() -> {
                appends.failPending();
                return true;
            });
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void pendingAppendsFailOnlyAfterLastSnapshotChunk() throws Exception {
        var server =
                VoterRpc.withInterceptor(
                        (RaftServer)
                                Proxy.newProxyInstance(
                                        RaftServer.class.getClassLoader(),
                                        new Class<?>[] {RaftServer.class},
                                        (_, method, _) ->
                                                method.getName().equals("installSnapshot")
                                                        ? InstallSnapshotReplyProto.newBuilder()
                                                                .setResult(
                                                                        InstallSnapshotResult
                                                                                .SUCCESS)
                                                                .build()
                                                        : new CompletableFuture<>()),
                        grantedVotingPermit(),
                        new ReceivedSnapshots(Path.of("unused")));
        var request =
                AppendEntriesRequestProto.newBuilder()
                        .addEntries(LogEntryProto.getDefaultInstance())
                        .build();
        var droppedAppend = server.appendEntriesAsync(request);

        server.installSnapshot(snapshotChunk(false));
        assertThat(droppedAppend).isNotDone();
        server.installSnapshot(snapshotChunk(true));

        assertFails(droppedAppend, "snapshot");
    }

    /**
     * After a snapshot, a leader's request might omit the preceding log entry. Even then, the
     * commit index must not exceed the last entry in the request.
     */
    @Test
    void capsCommitIndexWhenRequestHasNoPreviousEntry() throws Exception {
        var forwardedCommitIndex = new AtomicLong();
        var server =
                VoterRpc.withInterceptor(
                        (RaftServer)
                                Proxy.newProxyInstance(
                                        RaftServer.class.getClassLoader(),
                                        new Class<?>[] {RaftServer.class},
                                        (_, _, arguments) -> {
                                            var request = (AppendEntriesRequestProto) arguments[0];
                                            forwardedCommitIndex.set(request.getLeaderCommit());
                                            return new CompletableFuture<>();
                                        }),
                        grantedVotingPermit(),
                        new ReceivedSnapshots(Path.of("unused")));
        var request =
                AppendEntriesRequestProto.newBuilder()
                        .addEntries(LogEntryProto.newBuilder().setIndex(101))
                        .addEntries(LogEntryProto.newBuilder().setIndex(102));

        var _ = server.appendEntriesAsync(request.setLeaderCommit(500).build());
        assertThat(forwardedCommitIndex).hasValue(102);

        var _ = server.appendEntriesAsync(request.setLeaderCommit(101).build());
        assertThat(forwardedCommitIndex).hasValue(101);
    }

    private static InstallSnapshotRequestProto snapshotChunk(boolean isLast) {
        return InstallSnapshotRequestProto.newBuilder()
                .setSnapshotChunk(
                        InstallSnapshotRequestProto.SnapshotChunkProto.newBuilder().setDone(isLast))
                .build();
    }

    private static VotingPermit grantedVotingPermit() {
        var permit = new VotingPermit();
        permit.grant();
        return permit;
    }
}
