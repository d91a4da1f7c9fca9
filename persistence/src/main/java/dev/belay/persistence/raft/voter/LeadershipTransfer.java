package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/** Transfers Raft leadership from this voter to another voter. */
final class LeadershipTransfer {
    private final RaftServer server;

    LeadershipTransfer(RaftServer server) {
        this.server = server;
    }

    /**
     * Starts a transfer. Ratis rejects all writes until the target has caught up and has been
     * elected.
     *
     * <p>If the transfer fails, this voter steps down to force an election. This works around a bug
     * in Ratis 3.3.0, which keeps rejecting writes until the next election if a transfer fails
     * immediately.
     */
    CompletableFuture<Void> transferTo(RaftPeerId target, Duration timeout) {
        return transfer(target, timeout)
                .exceptionallyComposeAsync(
                        failure ->
                                stepDown(timeout)
                                        .handle((_, _) -> failure)
                                        .thenCompose(CompletableFuture::failedFuture),
                        // Switch threads, because the thread that reports the failure may hold a
                        // Ratis lock.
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
                            RatisConfig.groupId(server),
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
