package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.lang.reflect.Proxy;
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

class StoredAppendsTest {
    private static final long TERM = 3;

    private final AtomicLong flushed = new AtomicLong(9);
    private final AtomicLong term = new AtomicLong(TERM);
    private final StoredAppends appends =
            new StoredAppends(
                    new StoredAppends.Voter() {
                        @Override
                        public long flushed() {
                            return flushed.get();
                        }

                        @Override
                        public boolean isIn(long expected) {
                            return term.get() == expected;
                        }
                    });

    private static AppendEntriesReplyProto reply(long matchIndex) {
        return AppendEntriesReplyProto.newBuilder()
                .setResult(AppendResult.SUCCESS)
                .setMatchIndex(matchIndex)
                .build();
    }

    private CompletableFuture<AppendEntriesReplyProto> append(
            CompletableFuture<AppendEntriesReplyProto> stored) throws IOException {
        return appends.append(TERM, () -> stored);
    }

    private CompletableFuture<AppendEntriesReplyProto> appended(long index) throws IOException {
        return append(CompletableFuture.completedFuture(reply(index)));
    }

    private static AppendEntriesReplyProto get(CompletableFuture<AppendEntriesReplyProto> answer)
            throws Exception {
        return answer.get(1, TimeUnit.MINUTES);
    }

    private static void assertFails(CompletableFuture<AppendEntriesReplyProto> answer, String why) {
        assertThatThrownBy(() -> get(answer)).rootCause().hasMessageContaining(why);
    }

    /** It would be there long before, if it did not. */
    private static void assertWaits(CompletableFuture<AppendEntriesReplyProto> answer) {
        assertThatThrownBy(() -> answer.get(200, TimeUnit.MILLISECONDS))
                .isInstanceOf(TimeoutException.class);
    }

    @Test
    void anAnswerWaitsForTheAppendsThatBeganBefore() throws Exception {
        var first = new CompletableFuture<AppendEntriesReplyProto>();
        var firstAnswer = append(first);
        var secondAnswer = appended(7);
        assertWaits(secondAnswer);

        first.complete(reply(5));

        assertThat(get(firstAnswer)).isEqualTo(reply(5));
        assertThat(get(secondAnswer)).isEqualTo(reply(7));
    }

    @Test
    void anAppendThatFailsLetsTheNextOnesBe() throws Exception {
        var failed = append(CompletableFuture.failedFuture(new IOException("disk")));
        assertThatThrownBy(() ->
                        appends.append(
                                TERM,
                                () -> {
                                    throw new IOException("closed");
                                }))
                .hasMessage("closed");

        assertThat(get(appended(7))).isEqualTo(reply(7));
        assertFails(failed, "disk");
    }

    @Test
    void anAnswerWaitsUntilItsEntriesAreOnTheDisk() throws Exception {
        flushed.set(6);
        var answer = appended(7);
        assertWaits(answer);

        flushed.set(7);

        assertThat(get(answer)).isEqualTo(reply(7));
    }

    @Test
    void nothingIsAcknowledgedToALeaderOfAnotherTerm() throws Exception {
        term.set(TERM + 1);

        assertFails(appended(7), "past term 3");
    }

    @Test
    void itIsNotWaitedForWhatANewerLeaderTookOut() throws Exception {
        flushed.set(6);
        var answer = appended(7);
        assertWaits(answer);

        term.set(TERM + 1);

        assertFails(answer, "past term 3");
    }

    @Test
    void aRefusalIsPassedOnWhateverTheTerm() throws Exception {
        term.set(TERM + 1);
        var no = AppendEntriesReplyProto.newBuilder().setResult(AppendResult.NOT_LEADER).build();

        assertThat(get(append(CompletableFuture.completedFuture(no)))).isEqualTo(no);
    }

    /** Another append, or the end of a snapshot. */
    @Test
    void nothingComesBetweenTheBeginningOfAnAppendAndItsEndInTheLog() throws Exception {
        var inLog = new CompletableFuture<Boolean>();
        var begun = new CompletableFuture<Boolean>();
        var first = inThread(() -> append(begun, inLog));
        begun.get(1, TimeUnit.MINUTES);
        var between = new CompletableFuture<Boolean>();
        var others =
                List.of(
                        inThread(() -> append(between, inLog)),
                        inThread(() -> appends.between(() -> between.complete(true))));

        for (var other : others) {
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> other.getState() == Thread.State.WAITING);
        }
        assertThat(between).isNotDone();
        inLog.complete(true);

        first.join();
        for (var other : others) {
            other.join();
        }
        assertThat(between).isCompletedWithValue(true);
    }

    private boolean append(CompletableFuture<Boolean> begun, CompletableFuture<Boolean> inLog)
            throws IOException {
        var _ =
                appends.append(
                        TERM,
                        () -> {
                            begun.complete(true);
                            inLog.join();
                            return new CompletableFuture<>();
                        });
        return true;
    }

    private static Thread inThread(StoredAppends.Step step) {
        return Thread.ofPlatform()
                .start(() -> {
                    try {
                        step.take();
                    } catch (Throwable e) {
                        throw new IllegalStateException(e);
                    }
                });
    }

    /** Ratis drops what it has not written yet. */
    @Test
    void aSnapshotEndsTheWaitForWhatItReplaced() throws Exception {
        var lost = append(new CompletableFuture<>());
        var behind = appended(5);

        forget();

        assertFails(lost, "snapshot");
        assertFails(behind, "snapshot");
        assertThat(get(appended(7))).isEqualTo(reply(7));
    }

    private void forget() {
        try {
            appends.between(() -> {
                appends.forget();
                return true;
            });
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void theVoterTellsOfTheLastPartOfASnapshot() throws Exception {
        var server =
                VoterRpc.guarded(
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
                        speaking());
        var append =
                AppendEntriesRequestProto.newBuilder()
                        .addEntries(LogEntryProto.getDefaultInstance())
                        .build();
        var lost = server.appendEntriesAsync(append);

        server.installSnapshot(part(false));
        assertThat(lost).isNotDone();
        server.installSnapshot(part(true));

        assertFails(lost, "snapshot");
    }

    /** Of entries that follow a snapshot a leader may not know the one before. */
    @Test
    void entriesWithoutAPreviousOneCommitUpToTheLastOfThem() throws Exception {
        var handedOn = new AtomicLong();
        var server =
                VoterRpc.guarded(
                        (RaftServer)
                                Proxy.newProxyInstance(
                                        RaftServer.class.getClassLoader(),
                                        new Class<?>[] {RaftServer.class},
                                        (_, _, arguments) -> {
                                            var request = (AppendEntriesRequestProto) arguments[0];
                                            handedOn.set(request.getLeaderCommit());
                                            return new CompletableFuture<>();
                                        }),
                        speaking());
        var append =
                AppendEntriesRequestProto.newBuilder()
                        .addEntries(LogEntryProto.newBuilder().setIndex(101))
                        .addEntries(LogEntryProto.newBuilder().setIndex(102));

        var _ = server.appendEntriesAsync(append.setLeaderCommit(500).build());
        assertThat(handedOn).hasValue(102);

        var _ = server.appendEntriesAsync(append.setLeaderCommit(101).build());
        assertThat(handedOn).hasValue(101);
    }

    private static InstallSnapshotRequestProto part(boolean last) {
        return InstallSnapshotRequestProto.newBuilder()
                .setSnapshotChunk(
                        InstallSnapshotRequestProto.SnapshotChunkProto.newBuilder().setDone(last))
                .build();
    }

    private static VoterVoice speaking() {
        var voice = new VoterVoice();
        voice.give();
        return voice;
    }
}
