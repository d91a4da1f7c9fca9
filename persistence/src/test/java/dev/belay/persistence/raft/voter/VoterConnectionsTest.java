package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.client.RaftClientRpc;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.TimeoutIOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VoterConnectionsTest {
    private final List<CompletableFuture<RaftClientReply>> requests = new ArrayList<>();
    private final List<Runnable> timers = new ArrayList<>();
    private int reconnects;

    private final class FakeRpc implements RaftClientRpc {
        @Override
        public CompletableFuture<RaftClientReply> sendRequestAsyncUnordered(
                RaftClientRequest request) {
            requests.add(new CompletableFuture<>());
            return requests.getLast();
        }

        @Override
        public boolean handleException(RaftPeerId voter, Throwable cause, boolean reconnect) {
            reconnects++;
            return true;
        }

        @Override
        public RaftClientReply sendRequest(RaftClientRequest request) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void addRaftPeers(Collection<RaftPeer> peers) {}

        @Override
        public void close() {}
    }

    private final VoterConnections connections =
            new VoterConnections(
                    new FakeRpc(),
                    Duration.ofSeconds(1),
                    (_, task) -> {
                        timers.add(task);
                        return new CompletableFuture<>();
                    });

    private CompletableFuture<RaftClientReply> send() {
        return connections.send(
                RaftClientRequest.newBuilder()
                        .setClientId(ClientId.randomId())
                        .setServerId(RaftPeerId.valueOf("alpha"))
                        .setGroupId(RatisConfig.DEFAULT_GROUP_ID)
                        .setType(RaftClientRequest.staleReadRequestType(0))
                        .build());
    }

    private void fireTimers() {
        var due = List.copyOf(timers);
        timers.clear();
        due.forEach(Runnable::run);
    }

    private static void awaitReconnectAllowed() {
        await().until(TimeMark.after(VoterConnections.MIN_RECONNECT_INTERVAL)::hasPassed);
    }

    @Test
    void lateFailureOnAReplacedConnectionLeavesItsSuccessorOpen() {
        connections.setLivenessHint(_ -> true);
        var replies = List.of(send(), send());
        for (var request : requests) {
            awaitReconnectAllowed();
            request.completeExceptionally(new IOException("closed"));
            fireTimers();
        }
        assertThat(replies).allMatch(CompletableFuture::isCompletedExceptionally);
        assertThat(reconnects).isOne();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void timeoutReconnectsUnlessTheVoterIsOnlySlow(boolean isAlive) {
        connections.setLivenessHint(_ -> isAlive);
        var reply = send();
        awaitReconnectAllowed();
        fireTimers();
        assertThat(reply.isDone()).isEqualTo(!isAlive);
        requests.getFirst().completeExceptionally(new TimeoutIOException("timeout"));
        fireTimers();
        assertThat(reconnects).isEqualTo(isAlive ? 0 : 1);
    }
}
