package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.lab.Lab;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Both servers of a pair lose the quorum, and not each other. The halves live by each other's word:
 * who holds a connection to the guest notices nothing, and nobody else starts it.
 */
@Tag("lockstep")
class LockstepQuorumLossTest {
    /** Far more than any lease lasts, and than a server is given to answer. */
    private static final Duration SHORT_PARTITION = Duration.ofSeconds(9);

    /**
     * After that, TCP tries again only when a server that answers and does not join has long been
     * given up.
     */
    private static final Duration LONG_PARTITION = Duration.ofSeconds(27);

    private static final List<String> SERVERS = List.of("alpha", "bravo");
    private static final List<String> WITNESSES = List.of("witness", "witness2");

    /**
     * Of these four one server and both witnesses vote. Without a quorum there is nobody to say
     * which of the two goes on when they do not hear each other for a moment, on a busy machine
     * say.
     */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "outofreach",
                    2,
                    2,
                    options -> options.withSettings("belay.lockstep.silence = 1s"));

    private static LockstepVmDriver lockstepVm;
    private static Optional<String> initialBootId;

    @BeforeAll
    static void createVm() {
        lockstepVm = LockstepVmDriver.create(LAB.lab());
        initialBootId = lockstepVm.guest().bootId();
    }

    @AfterAll
    static void closeClient() {
        if (lockstepVm != null) {
            lockstepVm.close();
        }
    }

    /**
     * The journal stands still for everybody, and goes on; the two nodes have waited for that. If
     * the witnesses, who start anew meanwhile, do not find them soon, these found another cluster.
     */
    @Test
    @Tag("smoke")
    void pairKeepsRunningWhenNoSideHasQuorum() {
        var initialPids = serverPids();
        assertSurvivesPartition(
                () -> WITNESSES.forEach(witness -> LAB.lab().cut(witness, Lab.Direction.BOTH)),
                SHORT_PARTITION);
        assertThat(serverPids()).isEqualTo(initialPids);

        WITNESSES.forEach(LAB.lab()::heal);
        awaitRecoveryWithoutReboot();
    }

    /**
     * The others have a quorum, could decide, and leave it alone. They have taken the two servers
     * out of the cluster, whose nodes start anew when they hear that, both at once; the two copies
     * wait for them.
     */
    @Test
    void pairKeepsRunningWhenOnlyWitnessesHaveQuorum() {
        var initialPids = serverPids();
        assertSurvivesPartition(LockstepQuorumLossTest::cutServersFromWitnesses, SHORT_PARTITION);

        SERVERS.forEach(LAB.lab()::heal);
        awaitNodeRestarts(initialPids);
        awaitRecoveryWithoutReboot();
    }

    /** Both nodes have started anew. */
    private static void awaitNodeRestarts(List<Object> initialPids) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(
                        () -> assertThat(serverPids()).doesNotContainAnyElementsOf(initialPids));
    }

    /**
     * Each of them runs something besides, for which one alone would be fenced. Both at once are
     * more likely the network, and whoever looks is told so.
     */
    @Test
    void serversThatVanishTogetherAreNotFenced() {
        var cluster = new ClusterDriver(LAB.lab());
        for (var server : SERVERS) {
            var spec = ControlPlaneLossTest.spec("on-" + server, server);
            assertThat(RawApi.call(LAB.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
            cluster.awaitRunning("on-" + server);
        }
        var initialPids = serverPids();
        var initialIncarnations = incarnations();
        assertSurvivesPartition(LockstepQuorumLossTest::cutServersFromWitnesses, LONG_PARTITION);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(SERVERS)
                                .allSatisfy(server -> {
                                    assertThat(viewFromWitness(server).path("state").asText())
                                            .isEqualTo("frozen");
                                    assertThat(viewFromWitness(server).path("explanation").asText())
                                            .contains("Fencing is suspended", "more than half");
                                }));

        SERVERS.forEach(LAB.lab()::heal);
        awaitNodeRestarts(initialPids);
        awaitRecoveryWithoutReboot();
        assertThat(incarnations()).as("no server was fenced").isEqualTo(initialIncarnations);
        SERVERS.forEach(server -> cluster.awaitRunning("on-" + server));
        SERVERS.forEach(server -> cluster.deleteVm("on-" + server));
    }

    /** A server that was fenced begins another. */
    private static List<String> incarnations() {
        return SERVERS.stream().map(server -> viewFromWitness(server).path("incarnation").asText()).toList();
    }

    /** By those who have the quorum. */
    private static JsonNode viewFromWitness(String server) {
        return RawApi.call(LAB.lab().api(WITNESSES.getFirst()), "GET", "/api/v1/servers/" + server, "")
                .body();
    }

    /** One witness after the other: until its last wires are cut each server is heard. */
    private static void cutServersFromWitnesses() {
        WITNESSES.forEach(witness ->
                SERVERS.forEach(server -> LAB.lab().cut(server, witness, Lab.Direction.BOTH)));
    }

    private static void awaitRecoveryWithoutReboot() {
        lockstepVm.restoreHealth();
        lockstepVm.awaitReplies();
        lockstepVm.assertNoClientErrors();
        assertThat(lockstepVm.guest().bootId()).isEqualTo(initialBootId);
    }

    private static void assertSurvivesPartition(Runnable partition, Duration duration) {
        lockstepVm.awaitLockstep();
        var replicas = lockstepVm.qemus();
        assertThat(replicas).hasSize(2);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(replicas).allMatch(LockstepQuorumLossTest::hasRecordedLockstep));
        partition.run();
        var startNanos = System.nanoTime();
        await().atMost(ClusterDriver.TIMEOUT).until(() -> System.nanoTime() - startNanos > duration.toNanos());
        lockstepVm.awaitReplies();
        lockstepVm.append();
        assertThat(lockstepVm.qemus()).isEqualTo(replicas);
        lockstepVm.assertNoClientErrors();
    }

    /** The nodes' on the two servers. */
    private static List<Object> serverPids() {
        return LAB.lab().status().nodes().stream()
                .filter(node -> SERVERS.contains(node.name()))
                .<Object>map(node -> List.of(node.name(), node.jvmPid()))
                .toList();
    }

    /** That lockstep is stored; each of them keeps it, as its node's process may end. */
    private static boolean hasRecordedLockstep(Lab.Qemu replica) {
        var directory =
                LAB.lab().dataDirectory(replica.node()).resolveSibling("run").resolve("vm").resolve(LockstepVmDriver.VM);
        try (var files = Files.walk(directory)) {
            return files.filter(file -> file.endsWith("pair.json"))
                    .map(LockstepQuorumLossTest::readJson)
                    .anyMatch(state -> state.path("stored").asBoolean());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static JsonNode readJson(Path file) {
        try {
            return new ObjectMapper().readTree(file.toFile());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
