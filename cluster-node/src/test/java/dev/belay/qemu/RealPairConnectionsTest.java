package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests whether new TCP connections survive a lockstep failover. In lockstep, the guest runs on
 * both a primary and a secondary server, and each instance chooses its own TCP sequence numbers.
 * The numbers differ until a checkpoint copies the primary's state to the secondary. These tests
 * need root and the BELAY_* environment variables.
 */
@Tag("lockstep")
@Timeout(900)
class RealPairConnectionsTest {
    private static final int TIMEOUT_MILLIS = 20_000;
    private static final int CONNECT_INTERVAL_MILLIS = 30;

    @SuppressWarnings("NullAway.Init")
    private PairLab lab;

    private final List<IdleEchoConnection> connections = new ArrayList<>();

    /** The server that currently runs the guest. */
    @SuppressWarnings("NullAway.Init")
    private QemuLab primary;

    /** Identifies the primary's replica. The secondary has the next epoch. */
    private int primaryEpoch = 1;

    @BeforeEach
    void openLab() throws IOException {
        lab = new PairLab();
        primary = lab.a;
    }

    @AfterEach
    void closeLab() throws IOException {
        for (var connection : connections) {
            connection.close();
        }
        lab.close();
    }

    @Test
    void newConnectionsSurviveRepeatedFailovers() throws Exception {
        lab.start(primary, primaryEpoch);
        try (var serverSocket =
                new ServerSocket(0, 50, InetAddress.getByName(lab.a.hostAddress()))) {
            serverSocket.setSoTimeout(TIMEOUT_MILLIS);
            // Connect to the guest's control port before lockstep starts. The greeting on that port
            // would differ between the servers and trigger a checkpoint.
            var controlConnection =
                    track(IdleEchoConnection.connect(lab.guestAddress(), 9, TIMEOUT_MILLIS));
            controlConnection.readLine();
            for (var round = 1; round <= 2; round++) {
                establishLockstep();
                for (var i = 0; i < 2; i++) {
                    var outbound = track(openFromGuest(controlConnection, serverSocket));
                    var startNanos = System.nanoTime();
                    outbound.verifyEcho();
                    System.out.printf(
                            "measured: first reply from the guest after %d ms%n",
                            (System.nanoTime() - startNanos) / 1_000_000);
                }
                suspendPeriodicCheckpoints();
                for (var i = 0; i < 6; i++) {
                    var inbound =
                            track(
                                    IdleEchoConnection.connect(
                                            lab.guestAddress(), 7, TIMEOUT_MILLIS));
                    if (i % 2 == 0) {
                        inbound.verifyEcho();
                    }
                    Thread.sleep(CONNECT_INTERVAL_MILLIS);
                }
                var unusedOutbound =
                        List.of(
                                openFromGuest(controlConnection, serverSocket),
                                openFromGuest(controlConnection, serverSocket));
                failOver();
                verifyEchoConnections();
                assertSurvivedOrReopened(serverSocket, unusedOutbound);
            }
            establishLockstep();
            failOver();
            verifyEchoConnections();
        }
    }

    /** Uses a guest without the recommended setting {@code tcp_syncookies=2}. */
    @Test
    void connectionsOpenedBeforeCheckpointSurviveWithoutSynCookies() throws Exception {
        lab.useSpec(withoutForcedSynCookies(lab.spec()));
        lab.start(primary, primaryEpoch);
        establishLockstep();
        suspendPeriodicCheckpoints();
        for (var i = 0; i < 3; i++) {
            track(IdleEchoConnection.connect(lab.guestAddress(), 7, TIMEOUT_MILLIS)).verifyEcho();
        }
        forceCheckpoint();
        failOver();
        verifyEchoConnections();
        establishLockstep();
        failOver();
        verifyEchoConnections();
    }

    /**
     * If a checkpoint interrupts the handshake, the secondary has the wrong sequence numbers until
     * the next checkpoint.
     */
    @Test
    void connectionOpenedAcrossCheckpointSurvivesIfGuestHasReplied() throws Exception {
        lab.start(primary, primaryEpoch);
        establishLockstep();
        suspendPeriodicCheckpoints();
        var connection = track(connectAcrossCheckpoint());
        connection.verifyEcho();
        failOver();
        connection.verifyEcho();
    }

    /** Opens a connection, and drops the handshake's final ACK until a checkpoint has completed. */
    private IdleEchoConnection connectAcrossCheckpoint() throws IOException {
        var table = "inet " + lab.a.bridge;
        runNft(
                "table %s { chain out { type filter hook output priority 0; ip daddr %s tcp flags == ack drop; }; }"
                        .formatted(table, lab.guestAddress()));
        try {
            var connection = IdleEchoConnection.connect(lab.guestAddress(), 7, TIMEOUT_MILLIS);
            forceCheckpoint();
            return connection;
        } finally {
            runNft("delete table " + table);
        }
    }

    private static void runNft(String command) {
        var result = Tool.run(Duration.ofMillis(TIMEOUT_MILLIS), List.of("nft", command));
        assertThat(result.status()).as(result.output()).isZero();
    }

    private void forceCheckpoint() {
        awaitResult(
                primary.hypervisor()
                        .pairs()
                        .forceCheckpoint(
                                lab.replicaId(primaryEpoch), lab.replicaId(primaryEpoch + 1)));
    }

    private static VmSpec withoutForcedSynCookies(VmSpec spec) {
        var boot = spec.kernelBoot().orElseThrow();
        return spec.withKernelBoot(
                Optional.of(
                        new KernelBoot(
                                boot.kernel(),
                                boot.initrd(),
                                boot.commandLine().replace("syncookies=2", "syncookies=1"))));
    }

    private IdleEchoConnection track(IdleEchoConnection connection) {
        connections.add(connection);
        return connection;
    }

    private void verifyEchoConnections() throws IOException {
        for (var connection : connections) {
            if (connection.hasNumberedReplies()) {
                connection.verifyEcho();
            }
        }
    }

    /** Makes the guest open a connection to the test, without sending any data. */
    private IdleEchoConnection openFromGuest(
            IdleEchoConnection controlConnection, ServerSocket serverSocket) throws IOException {
        assertThat(
                        controlConnection.request(
                                "!dial " + lab.a.hostAddress() + " " + serverSocket.getLocalPort()))
                .isEqualTo("dialed");
        return new IdleEchoConnection(serverSocket.accept(), TIMEOUT_MILLIS);
    }

    /**
     * Asserts that each connection either survived the failover, or was reset and reopened from the
     * same port. The guest opened these connections just before the failover. Opening a connection
     * triggers no checkpoint, and no data was sent. A connection therefore survives only if an
     * unrelated checkpoint copied it to the secondary.
     */
    private void assertSurvivedOrReopened(
            ServerSocket serverSocket, List<IdleEchoConnection> unusedOutbound) throws IOException {
        var resetPorts = new ArrayList<Integer>();
        for (var connection : unusedOutbound) {
            try {
                connection.verifyEcho();
                track(connection);
            } catch (SocketException e) {
                assertThat(e).hasMessageContaining("reset");
                resetPorts.add(connection.remotePort());
                connection.close();
            }
        }
        var reopenedPorts = new ArrayList<Integer>();
        while (reopenedPorts.size() < resetPorts.size()) {
            var connection = track(new IdleEchoConnection(serverSocket.accept(), TIMEOUT_MILLIS));
            reopenedPorts.add(connection.remotePort());
            connection.verifyEcho();
        }
        assertThat(reopenedPorts).containsExactlyInAnyOrderElementsOf(resetPorts);
    }

    private QemuLab secondary() {
        return primary == lab.a ? lab.b : lab.a;
    }

    private void establishLockstep() {
        lab.sync(primary, primaryEpoch, secondary(), primaryEpoch + 1);
    }

    /**
     * Makes the checkpoint interval very long, and waits for the checkpoint that was already
     * scheduled.
     */
    private void suspendPeriodicCheckpoints() throws InterruptedException {
        var initialCount = primary.hypervisor().checkpointCount(lab.replicaId(primaryEpoch));
        lab.qmp(primary, primaryEpoch)
                .run(
                        "migrate-set-parameters",
                        QmpClient.arguments().put("x-checkpoint-delay", 30_000));
        for (var deadlineNanos = System.nanoTime() + TIMEOUT_MILLIS * 1_000_000L;
                primary.hypervisor().checkpointCount(lab.replicaId(primaryEpoch)) == initialCount;
                Thread.sleep(5)) {
            assertThat(System.nanoTime()).isLessThan(deadlineNanos);
        }
    }

    /** Kills the primary, and lets the secondary continue alone ("go solo"). */
    private void failOver() throws Exception {
        var survivor = secondary();
        lab.qemuProcess(primary, primaryEpoch).destroyForcibly();
        RealPairTest.awaitEvent(survivor, ReplicaEvent.PeerLost.class);
        awaitResult(
                survivor.hypervisor()
                        .pairs()
                        .goSolo(lab.replicaId(primaryEpoch + 1), lab.replicaId(primaryEpoch)));
        primary = survivor;
        primaryEpoch++;
    }
}
