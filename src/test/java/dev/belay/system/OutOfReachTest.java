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
class OutOfReachTest {
    /** Far more than any lease lasts, and than a server is given to answer. */
    private static final Duration WITHOUT_A_QUORUM = Duration.ofSeconds(9);

    /**
     * After that, TCP tries again only when a server that answers and does not join has long been
     * given up.
     */
    private static final Duration FOR_LONG = Duration.ofSeconds(27);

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

    private static Twin twin;
    private static Optional<String> boot;

    @BeforeAll
    static void raiseAVm() {
        twin = Twin.raise(LAB.lab());
        boot = twin.guest().bootId();
    }

    @AfterAll
    static void hangUp() {
        if (twin != null) {
            twin.close();
        }
    }

    /**
     * The journal stands still for everybody, and goes on; the two nodes have waited for that. If
     * the witnesses, who start anew meanwhile, do not find them soon, these found another cluster.
     */
    @Test
    @Tag("smoke")
    void aPairLivesOnWhereNobodyHasAQuorum() {
        var processes = processes();
        livesOn(
                () -> WITNESSES.forEach(witness -> LAB.lab().cut(witness, Lab.Direction.BOTH)),
                WITHOUT_A_QUORUM);
        assertThat(processes()).isEqualTo(processes);

        WITNESSES.forEach(LAB.lab()::heal);
        awaitTheOldGuest();
    }

    /**
     * The others have a quorum, could decide, and leave it alone. They have taken the two servers
     * out of the cluster, whose nodes start anew when they hear that, both at once; the two copies
     * wait for them.
     */
    @Test
    void aPairLivesOnWhereOthersHaveTheQuorum() {
        var processes = processes();
        livesOn(OutOfReachTest::cutServersFromWitnesses, WITHOUT_A_QUORUM);

        SERVERS.forEach(LAB.lab()::heal);
        awaitOthersThan(processes);
        awaitTheOldGuest();
    }

    /** Both nodes have started anew. */
    private static void awaitOthersThan(List<Object> processes) {
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(
                        () -> assertThat(processes()).doesNotContainAnyElementsOf(processes));
    }

    /**
     * Each of them runs something besides, for which one alone would be fenced. Both at once are
     * more likely the network, and whoever looks is told so.
     */
    @Test
    void serversThatVanishTogetherAreNotFenced() {
        var cluster = new Cluster(LAB.lab());
        for (var server : SERVERS) {
            var spec = ControlPlaneLossTest.spec("on-" + server, server);
            assertThat(Api.call(LAB.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
            cluster.awaitRunning("on-" + server);
        }
        var processes = processes();
        var lives = lives();
        livesOn(OutOfReachTest::cutServersFromWitnesses, FOR_LONG);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(SERVERS)
                                .allSatisfy(server -> {
                                    assertThat(seen(server).path("state").asText())
                                            .isEqualTo("frozen");
                                    assertThat(seen(server).path("explanation").asText())
                                            .contains("Fencing is suspended", "more than half");
                                }));

        SERVERS.forEach(LAB.lab()::heal);
        awaitOthersThan(processes);
        awaitTheOldGuest();
        assertThat(lives()).as("fenced by nobody").isEqualTo(lives);
        SERVERS.forEach(server -> cluster.awaitRunning("on-" + server));
        SERVERS.forEach(server -> cluster.delete("on-" + server));
    }

    /** A server that was fenced begins another. */
    private static List<String> lives() {
        return SERVERS.stream().map(server -> seen(server).path("incarnation").asText()).toList();
    }

    /** By those who have the quorum. */
    private static JsonNode seen(String server) {
        return Api.call(LAB.lab().api(WITNESSES.getFirst()), "GET", "/api/v1/servers/" + server, "")
                .body();
    }

    /** One witness after the other: until its last wires are cut each server is heard. */
    private static void cutServersFromWitnesses() {
        WITNESSES.forEach(witness ->
                SERVERS.forEach(server -> LAB.lab().cut(server, witness, Lab.Direction.BOTH)));
    }

    private static void awaitTheOldGuest() {
        twin.awaitAllIsWell();
        twin.awaitReplies();
        twin.assertFlawless();
        assertThat(twin.guest().bootId()).isEqualTo(boot);
    }

    private static void livesOn(Runnable cut, Duration howLong) {
        twin.awaitLockstep();
        var copies = twin.qemus();
        assertThat(copies).hasSize(2);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(copies).allMatch(OutOfReachTest::isTold));
        cut.run();
        var since = System.nanoTime();
        await().atMost(Cluster.PATIENCE).until(() -> System.nanoTime() - since > howLong.toNanos());
        twin.awaitReplies();
        twin.append();
        assertThat(twin.qemus()).isEqualTo(copies);
        twin.assertFlawless();
    }

    /** The nodes' on the two servers. */
    private static List<Object> processes() {
        return LAB.lab().status().nodes().stream()
                .filter(node -> SERVERS.contains(node.name()))
                .<Object>map(node -> List.of(node.name(), node.jvm()))
                .toList();
    }

    /** That lockstep is stored; each of them keeps it, as its node's process may end. */
    private static boolean isTold(Lab.Qemu copy) {
        var folder =
                LAB.lab().data(copy.node()).resolveSibling("run").resolve("vm").resolve(Twin.VM);
        try (var files = Files.walk(folder)) {
            return files.filter(file -> file.endsWith("pair.json"))
                    .map(OutOfReachTest::read)
                    .anyMatch(state -> state.path("stored").asBoolean());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static JsonNode read(Path file) {
        try {
            return new ObjectMapper().readTree(file.toFile());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
