package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** A link is broken if two nodes cannot reach each other, although other nodes can reach both. */
class BrokenLinkDetectorTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName CHARLIE = new ServerName("charlie");
    private static final Set<ServerName> ALL_NODES = Set.of(ALPHA, BRAVO, CHARLIE);
    private static final Map<ServerName, Set<ServerName>> BROKEN_LINK =
            Map.of(BRAVO, Set.of(CHARLIE));

    private final BrokenLinkDetector detector = new BrokenLinkDetector();

    private Map<ServerName, List<ServerName>> detectAtSecond(
            int seconds,
            Map<ServerName, Set<ServerName>> unreachableByObserver,
            Set<ServerName> reachableNodes) {
        return detector.update(unreachableByObserver, reachableNodes, Duration.ofSeconds(seconds));
    }

    @Test
    void reportsLinkForBothNodesOnceFailurePersists() {
        assertThat(detectAtSecond(0, BROKEN_LINK, ALL_NODES)).isEmpty();
        assertThat(detectAtSecond(6, BROKEN_LINK, ALL_NODES))
                .isEqualTo(Map.of(BRAVO, List.of(CHARLIE), CHARLIE, List.of(BRAVO)));
        assertThat(detectAtSecond(7, Map.of(), ALL_NODES)).isEmpty();
        assertThat(detectAtSecond(8, BROKEN_LINK, ALL_NODES))
                .as("a new failure is not reported until it has persisted")
                .isEmpty();
    }

    @Test
    void ignoresNodeThatIsUnreachableFromAllNodes() {
        detectAtSecond(0, BROKEN_LINK, ALL_NODES);

        assertThat(detectAtSecond(6, BROKEN_LINK, Set.of(ALPHA, CHARLIE))).isEmpty();
    }
}
