package dev.belay.persistence.raft;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/** Has another voter lead instead of this one. */
final class LeadershipTransfer {
    private final RaftServer server;

    LeadershipTransfer(RaftServer server) {
        this.server = server;
    }

    /**
     * Lets {@code target} lead. Ratis waits until that voter has all entries, and tells it to stand
     * for election at once; until that has succeeded or failed, all writes are refused. If a
     * hand-over fails at once, Ratis (3.3.0) goes on refusing them until the next election, and
     * does not tell. So each that fails is followed by an election.
     */
    CompletableFuture<Void> transferTo(RaftPeerId target, Duration timeout) {
        return transfer(target, timeout)
                .exceptionallyComposeAsync(
                        failure ->
                                stepDown(timeout)
                                        .handle((_, _) -> failure)
                                        .thenCompose(CompletableFuture::failedFuture),
                        // The thread on which it failed may hold Ratis's lock.
                        Thread::startVirtualThread);
    }

    CompletableFuture<Void> stepDown(Duration timeout) {
        return transfer(null, timeout);
    }

    private CompletableFuture<Void> transfer(@Nullable RaftPeerId target, Duration timeout) {
        try {
            var request =
                    new TransferLeadershipRequest(
                            ClientId.randomId(),
                            server.getId(),
                            RatisConfig.GROUP,
                            1,
                            target,
                            timeout.toMillis());
            return server.transferLeadershipAsync(request)
                    .thenAccept(reply -> {
                        if (!reply.isSuccess()) {
                            throw new CompletionException(reply.getException());
                        }
                    });
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }
}
