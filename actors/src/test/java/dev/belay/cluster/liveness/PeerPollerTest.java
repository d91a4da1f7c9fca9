package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.beacon.NodeSummary;
import dev.belay.cluster.liveness.PeerPoller.EvictionPolicy;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PeerPollerTest {
    private static final Node SELF = node("alpha");
    private static final Node PEER = node("bravo");
    private static final String REQUEST = "belay/1 test";

    private static final class Poller extends PeerPoller<String> {
        private volatile String lastReply = "";

        Poller(int port, EvictionPolicy evictionPolicy) {
            super(
                    new NodeDirectory(SELF.name(), List.of(SELF, PEER)),
                    port,
                    REQUEST,
                    evictionPolicy);
        }

        @Override
        Optional<String> onReply(ServerName peer, String reply, Duration roundTrip) {
            lastReply = reply;
            return Optional.of(reply).filter("valid"::equals);
        }

        /**
         * Makes the peer send this reply, and polls once. Returns false if the reply was not
         * received, as can happen on a busy machine.
         */
        boolean pollWithReply(LivenessPort peer, String reply) {
            peer.register(REQUEST, _ -> reply);
            lastReply = "";
            pollChanged(_ -> Optional.empty());
            return lastReply.equals(reply);
        }
    }

    private static Node node(String name) {
        return new Node(new ServerName(name), Role.SERVER, "127.0.0.1", 1, true, "");
    }

    @ParameterizedTest
    @CsvSource({
        "NEVER, true, true",
        "IF_UNREACHABLE, true, false",
        "IF_UNREACHABLE_OR_INVALID, false, false"
    })
    void failedPollEvictsCachedReplyAccordingToPolicy(
            EvictionPolicy evictionPolicy, boolean keptIfInvalid, boolean keptIfUnreachable)
            throws IOException {
        var status = new LivenessPort.StatusReply(PEER.name(), "run", new Incarnation(1), 0);
        var retry = await().atMost(Duration.ofSeconds(60)).pollDelay(Duration.ZERO);
        try (var peer = LivenessPort.open("127.0.0.1", 0, () -> status, new DisarmCountdown())) {
            var poller = new Poller(peer.port(), evictionPolicy);
            retry.until(() ->
                    poller.pollWithReply(peer, "valid") && poller.pollWithReply(peer, "invalid"));
            assertThat(poller.cachedValue(PEER.name()).isPresent()).isEqualTo(keptIfInvalid);

            retry.until(() -> poller.pollWithReply(peer, "valid"));
            assertThat(poller.cachedValue(PEER.name())).contains("valid");
            assertThat(poller.cachedValue(SELF.name())).isEmpty();

            // Simulate an unreachable peer: like a lost connection, an oversized reply causes an
            // IOException.
            assertThat(poller.pollWithReply(peer, "x".repeat(NodeReport.MAX_LENGTH + 1))).isFalse();
            assertThat(poller.cachedValue(PEER.name()).isPresent()).isEqualTo(keptIfUnreachable);
        }
    }

    @Test
    void asksAgainOnlyWhenTheRevisionChanges() throws IOException {
        var status = new LivenessPort.StatusReply(PEER.name(), "run", new Incarnation(1), 0);
        var reply = new AtomicReference<>("valid");
        var retry = await().atMost(Duration.ofSeconds(60)).pollDelay(Duration.ZERO);
        try (var peer = LivenessPort.open("127.0.0.1", 0, () -> status, new DisarmCountdown())) {
            peer.registerCached(REQUEST, reply::get);
            var poller = new Poller(peer.port(), EvictionPolicy.NEVER);
            Supplier<String> fetched =
                    () -> {
                        peer.revision().refresh();
                        poller.lastReply = "";
                        poller.pollChanged(_ ->
                                Optional.of(
                                        new NodeSummary(
                                                1,
                                                1,
                                                true,
                                                peer.revision().current(),
                                                0,
                                                0,
                                                Set.of(),
                                                false)));
                        return poller.lastReply;
                    };
            retry.until(fetched::get, "valid"::equals);
            assertThat(fetched.get()).isEmpty();
            assertThat(poller.cachedValue(PEER.name())).contains("valid");
            reply.set("changed");
            retry.until(fetched::get, "changed"::equals);
        }
    }
}
