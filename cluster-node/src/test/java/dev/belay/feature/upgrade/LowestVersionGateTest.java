package dev.belay.feature.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.liveness.VersionAnnouncement.Readiness;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class LowestVersionGateTest {
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName WITNESS = new ServerName("witness");

    private enum Node {
        THIS_RELEASE,
        LAST_RELEASE,
        TOO_OLD,
        OFF,
        FAILS_AFTER_PROBE
    }

    private final Map<ServerName, Node> nodes = new LinkedHashMap<>();
    private final List<String> steps = new ArrayList<>();
    private int knownVersion = ClusterVersion.FIRST;
    private int committedVersion = ClusterVersion.OLDEST - 1;
    private boolean hasEvents = true;
    private boolean hasQuorum = true;

    private final LowestVersionGate gate =
            new LowestVersionGate(
                    new LowestVersionGate.Cluster() {
                        @Override
                        public int knownVersion() {
                            return knownVersion;
                        }

                        @Override
                        public boolean readHasEvents() throws TimeoutException {
                            if (!hasQuorum) {
                                throw new TimeoutException();
                            }
                            knownVersion = committedVersion;
                            return hasEvents;
                        }

                        @Override
                        public void commitVersion(int version) {
                            assertThat(version).isEqualTo(committedVersion + 1);
                            committedVersion = version;
                            knownVersion = version;
                            steps.add("commit");
                        }

                        @Override
                        public List<ServerName> otherNodes() {
                            return List.copyOf(nodes.keySet());
                        }

                        @Override
                        public Readiness probe(ServerName node) {
                            return switch (nodes.getOrDefault(node, Node.OFF)) {
                                case THIS_RELEASE, FAILS_AFTER_PROBE -> Readiness.READY;
                                case LAST_RELEASE, TOO_OLD -> Readiness.UNKNOWN;
                                case OFF -> Readiness.SILENT;
                            };
                        }

                        @Override
                        public boolean announceTo(ServerName node) {
                            var kind = nodes.get(node);
                            return (kind == Node.THIS_RELEASE || kind == Node.LAST_RELEASE)
                                    && steps.add("record on " + node);
                        }

                        @Override
                        public void recordLocally() {
                            steps.add("record here");
                        }
                    });

    private void runOthers(Node bravo, Node witness) {
        nodes.put(BRAVO, bravo);
        nodes.put(WITNESS, witness);
    }

    @Test
    void newClusterNeedsOnlyQuorum() throws Exception {
        runOthers(Node.OFF, Node.THIS_RELEASE);
        committedVersion = ClusterVersion.FIRST;
        hasEvents = false;

        assertThat(gate.tryToOpen()).isTrue();
        assertThat(committedVersion).isEqualTo(ClusterVersion.OLDEST);
    }

    @Test
    void restartedNodeLearnsVersionAndChangesNothing() throws Exception {
        runOthers(Node.OFF, Node.THIS_RELEASE);
        committedVersion = ClusterVersion.OLDEST;

        assertThat(gate.tryToOpen()).isTrue();
        assertThat(steps).isEmpty();
    }

    @Test
    void unknownVersionIsNoObstacle() {
        hasQuorum = false;

        assertThatThrownBy(gate::tryToOpen).isInstanceOf(TimeoutException.class);
        assertThat(gate.obstacle()).isEmpty();
    }

    @Test
    void everyNodeRecordsVersionBeforeCommit() throws Exception {
        runOthers(Node.THIS_RELEASE, Node.LAST_RELEASE);

        assertThat(gate.tryToOpen()).isTrue();
        assertThat(steps)
                .containsExactly("record on witness", "record on bravo", "record here", "commit");
    }

    @Test
    void silentNodeIsNamedAndNothingIsRecordedUntilItReturns() throws Exception {
        runOthers(Node.LAST_RELEASE, Node.OFF);

        assertThat(gate.tryToOpen()).isFalse();
        assertThat(gate.obstacle().orElseThrow().remedy()).contains("--finish --off witness");
        assertThat(steps).isEmpty();

        runOthers(Node.LAST_RELEASE, Node.THIS_RELEASE);
        assertThat(gate.tryToOpen()).isTrue();
        assertThat(gate.obstacle()).isEmpty();
    }

    @Test
    void nodeThatIsTooOldKeepsRollbackPossibleEvenIfConfirmedOff() throws Exception {
        runOthers(Node.THIS_RELEASE, Node.TOO_OLD);

        assertThat(gate.tryToOpen(Set.of(WITNESS))).isFalse();
        assertThat(gate.obstacle().orElseThrow().explanation()).contains("release on witness");
        assertThat(steps).isEmpty();
    }

    @Test
    void confirmationCoversOnlyNamedNodes() throws Exception {
        runOthers(Node.OFF, Node.OFF);

        assertThat(gate.tryToOpen(Set.of(BRAVO))).isFalse();
        assertThat(gate.tryToOpen(Set.of(BRAVO, WITNESS))).isTrue();
        assertThat(steps).containsExactly("record here", "commit");
    }

    @Test
    void nothingIsCommittedIfNodeFailsDuringAnnouncement() throws Exception {
        runOthers(Node.FAILS_AFTER_PROBE, Node.THIS_RELEASE);

        assertThat(gate.tryToOpen()).isFalse();
        assertThat(steps).doesNotContain("commit");
    }

    @Test
    void obstacleEndsWhenAnotherNodeRaisesVersion() throws Exception {
        runOthers(Node.OFF, Node.THIS_RELEASE);
        assertThat(gate.tryToOpen()).isFalse();

        knownVersion = ClusterVersion.OLDEST;

        assertThat(gate.obstacle()).isEmpty();
    }
}
