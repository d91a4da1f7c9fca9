package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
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
import tools.jackson.databind.JsonNode;

/**
 * Partitions the two servers of a lockstep VM from the Raft quorum, but not from each other. A
 * server normally needs a lease from the quorum to run VMs. The VM's two replicas need no lease as
 * long as they confirm to each other that they are in sync. Clients must be unaffected, and the VM
 * must not start elsewhere.
 */
@Tag("lockstep")
class LockstepQuorumLossTest {
    /** Much longer than both the lease and the failure detection timeout. */
    private static final Duration SHORT_PARTITION = Duration.ofSeconds(9);

    /**
     * After a partition this long, TCP's retransmission backoff delays reconnection beyond the
     * timeout for rejoining the cluster.
     */
    private static final Duration LONG_PARTITION = Duration.ofSeconds(27);

    private static final List<String> SERVERS = List.of("alpha", "bravo");
    private static final List<String> WITNESSES = List.of("witness", "witness2");

    /**
     * The lab has two servers and two witnesses. Only one of the servers votes, so the witnesses
     * alone form a quorum.
     *
     * <p>The replicas' heartbeat timeout is increased because a busy machine may delay heartbeats.
     * If the timeout expired while the servers had no quorum, neither replica could continue.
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
    static void closeVmDriver() {
        if (lockstepVm != null) {
            lockstepVm.close();
        }
    }

    /**
     * Without a quorum, the Raft log stalls on all nodes. The servers' node processes must wait for
     * the quorum instead of restarting. The isolated witnesses do restart, and form a new cluster
     * if they do not find the servers soon enough.
     */
    @Test
    void pairKeepsRunningWhenNoSideHasQuorum() {
        var initialPids = serverNodePids();
        assertSurvivesPartition(
                () ->
                        WITNESSES.forEach(
                                witness -> LAB.lab().cutNetwork(witness, Lab.Direction.BOTH)),
                SHORT_PARTITION);
        assertThat(serverNodePids()).isEqualTo(initialPids);

        WITNESSES.forEach(LAB.lab()::healNetwork);
        awaitRecoveryWithoutReboot();
    }

    /**
     * The witnesses have a quorum but must not restart the VM. They remove both servers from the
     * cluster. When the partition heals, each server's node process detects its removal and
     * restarts. The replicas keep running throughout.
     */
    @Test
    void pairKeepsRunningWhenOnlyWitnessesHaveQuorum() {
        var initialPids = serverNodePids();
        assertSurvivesPartition(LockstepQuorumLossTest::cutServersFromWitnesses, SHORT_PARTITION);

        SERVERS.forEach(LAB.lab()::healNetwork);
        awaitNodeRestarts(initialPids);
        awaitRecoveryWithoutReboot();
    }

    private static void awaitNodeRestarts(List<Object> initialPids) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(serverNodePids()).doesNotContainAnyElementsOf(initialPids));
    }

    /**
     * Losing both servers at once suggests a network fault, so the cluster suspends fencing (the
     * API state "frozen"). To give the cluster a reason to fence, each server also runs a VM
     * without lockstep. Such a VM can restart elsewhere only after fencing.
     */
    @Test
    void serversThatVanishTogetherAreNotFenced() {
        var cluster = new ClusterDriver(LAB.lab());
        for (var server : SERVERS) {
            var spec = ControlPlaneLossTest.minimalVmSpecPinnedTo("on-" + server, server);
            assertThat(RawApi.call(LAB.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
            cluster.awaitRunning("on-" + server);
        }
        var initialPids = serverNodePids();
        var initialIncarnations = incarnations();
        assertSurvivesPartition(LockstepQuorumLossTest::cutServersFromWitnesses, LONG_PARTITION);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(SERVERS)
                                .allSatisfy(server -> {
                                    assertThat(
                                                    serverAsSeenByWitness(server)
                                                            .path("state")
                                                            .asString())
                                            .isEqualTo("frozen");
                                    assertThat(
                                                    serverAsSeenByWitness(server)
                                                            .path("explanation")
                                                            .asString())
                                            .contains("Fencing is suspended", "more than half");
                                }));

        SERVERS.forEach(LAB.lab()::healNetwork);
        awaitNodeRestarts(initialPids);
        awaitRecoveryWithoutReboot();
        assertThat(incarnations()).as("no server was fenced").isEqualTo(initialIncarnations);
        SERVERS.forEach(server -> cluster.awaitRunning("on-" + server));
        SERVERS.forEach(server -> cluster.deleteVm("on-" + server));
    }

    /** Returns each server's incarnation, a counter that increases when the server is fenced. */
    private static List<String> incarnations() {
        return SERVERS.stream()
                .map(server -> serverAsSeenByWitness(server).path("incarnation").asString())
                .toList();
    }

    private static JsonNode serverAsSeenByWitness(String server) {
        return RawApi.call(
                        LAB.lab().apiUri(WITNESSES.getFirst()),
                        "GET",
                        "/api/v1/servers/" + server,
                        "")
                .body();
    }

    /**
     * Cuts the links one witness at a time, so that each witness loses both servers at almost the
     * same moment.
     */
    private static void cutServersFromWitnesses() {
        WITNESSES.forEach(witness ->
                SERVERS.forEach(
                        server -> LAB.lab().cutNetwork(server, witness, Lab.Direction.BOTH)));
    }

    private static void awaitRecoveryWithoutReboot() {
        lockstepVm.restoreHealth();
        lockstepVm.awaitReplies();
        lockstepVm.assertNoClientErrors();
        assertThat(lockstepVm.guest().bootId()).isEqualTo(initialBootId);
    }

    private static void assertSurvivesPartition(Runnable partition, Duration duration) {
        lockstepVm.awaitLockstep();
        var replicas = lockstepVm.qemuProcesses();
        assertThat(replicas).hasSize(2);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(replicas).allMatch(LockstepQuorumLossTest::hasRecordedLockstep));
        partition.run();
        var startNanos = System.nanoTime();
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> System.nanoTime() - startNanos > duration.toNanos());
        lockstepVm.awaitReplies();
        lockstepVm.appendLine();
        assertThat(lockstepVm.qemuProcesses()).isEqualTo(replicas);
        lockstepVm.assertNoClientErrors();
    }

    private static List<Object> serverNodePids() {
        return LAB.lab().status().nodes().stream()
                .filter(node -> SERVERS.contains(node.name()))
                .<Object>map(node -> List.of(node.name(), node.jvmPid()))
                .toList();
    }

    /**
     * Returns whether the replica's server has saved the cluster's confirmation of lockstep to a
     * file, where it survives a node restart.
     */
    private static boolean hasRecordedLockstep(Lab.Qemu replica) {
        var directory =
                LAB.lab()
                        .dataDirectory(replica.node())
                        .resolveSibling("run")
                        .resolve("vm")
                        .resolve(LockstepVmDriver.VM);
        try (var files = Files.walk(directory)) {
            return files.filter(file -> file.endsWith("pair.json"))
                    .map(LockstepQuorumLossTest::readJson)
                    .anyMatch(state -> state.path("stored").asBoolean());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static JsonNode readJson(Path file) {
        return Mappers.PLAIN.readTree(file.toFile());
    }
}
