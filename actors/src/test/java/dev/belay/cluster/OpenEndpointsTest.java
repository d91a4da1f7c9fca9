package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Over sockets on loopback. */
class OpenEndpointsTest {
    private static final Node ALPHA =
            new Node(new ServerName("alpha"), Role.SERVER, "127.0.0.1", 1, true, "");
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 1, true, "");

    @Test
    void eachNodeSaysOfItselfWhetherItIsOpen() throws IOException {
        try (var bravo =
                Lifeline.open(
                        "127.0.0.1",
                        0,
                        () -> new Lifeline.Here(BRAVO.name(), "run", new Incarnation(1), 0),
                        new DisarmCountdown())) {
            var directory = new NodeDirectory(ALPHA.name(), List.of(ALPHA, BRAVO));
            var endpoints = new OpenEndpoints(directory, bravo.port(), true);
            assertThat(endpoints.isOpen(ALPHA.name())).contains(true);
            assertThat(endpoints.isOpen(BRAVO.name())).isEmpty();

            awaitAnswer(endpoints, Optional.of(false));
            bravo.endpointIs(true);
            awaitAnswer(endpoints, Optional.of(true));

            bravo.close();
            awaitAnswer(endpoints, Optional.empty());
        }
    }

    /** A node that is late counts as one that is silent. */
    private static void awaitAnswer(OpenEndpoints endpoints, Optional<Boolean> answer) {
        await().atMost(Duration.ofSeconds(60))
                .until(
                        () -> {
                            endpoints.poll(BRAVO);
                            return endpoints.isOpen(BRAVO.name());
                        },
                        answer::equals);
    }
}
