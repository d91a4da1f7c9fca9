package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ApiExposureTrackerTest {
    private static final Node ALPHA =
            new Node(new ServerName("alpha"), Role.SERVER, "127.0.0.1", 1, true, "");
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 1, true, "");

    @Test
    void tracksWhichNodesServeApiWithoutAuthentication() throws IOException {
        try (var bravoLivenessPort =
                LivenessPort.open(
                        "127.0.0.1",
                        0,
                        () ->
                                new LivenessPort.StatusReply(
                                        BRAVO.name(), "run", new Incarnation(1), 0),
                        new DisarmCountdown())) {
            var nodeDirectory = new NodeDirectory(ALPHA.name(), List.of(ALPHA, BRAVO));
            var tracker = new ApiExposureTracker(nodeDirectory, bravoLivenessPort.port(), true);
            assertThat(tracker.isApiOpen(ALPHA.name())).contains(true);
            assertThat(tracker.isApiOpen(BRAVO.name())).isEmpty();

            awaitBravoApiOpenToAll(tracker, Optional.of(false));
            bravoLivenessPort.setApiOpenToAll(true);
            awaitBravoApiOpenToAll(tracker, Optional.of(true));

            bravoLivenessPort.close();
            awaitBravoApiOpenToAll(tracker, Optional.empty());
        }
    }

    /** Polls repeatedly, because a single poll may time out on a busy machine. */
    private static void awaitBravoApiOpenToAll(
            ApiExposureTracker tracker, Optional<Boolean> expected) {
        await().atMost(Duration.ofSeconds(60))
                .until(
                        () -> {
                            tracker.poll(BRAVO);
                            return tracker.isApiOpen(BRAVO.name());
                        },
                        expected::equals);
    }
}
