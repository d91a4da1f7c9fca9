package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.spec.Ipv6;
import dev.belay.replica.ReplicaEvent;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests IPv6 in lockstep, where a real guest runs on both a primary and a secondary server.
 * Outgoing IPv6 frames are held back until the next checkpoint has copied the primary's state to
 * the secondary.
 *
 * <p>A replica "goes solo" when it continues without its peer. Replicas are identified by their
 * epoch, which counts up from 1. The guest offers a shell on port 10.
 */
@Tag("lockstep")
@Timeout(1800)
class RealLockstepIpv6Test {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final int TAKEOVER_COUNT = Boolean.getBoolean("belay.deep") ? 20 : 2;

    /**
     * Replies to each line with two numbers: the timestamp from the previous reply, and a new
     * timestamp. Timestamps differ between the primary and the secondary.
     */
    private static final String CHAINED_REPLY_SCRIPT =
            "old=0; while read l; do { read l; read l; read a b new c; } </proc/timer_list; echo $old $new; old=$new; done";

    /** A client that fails if the guest loses state that it has already sent in a reply. */
    private static final class ChainedReplyClient implements AutoCloseable {
        private final Socket socket;
        private final BufferedReader replies;
        private String lastTimestamp = "0";

        ChainedReplyClient(String host) throws IOException {
            socket = new Socket(host, 10);
            socket.setSoTimeout((int) TIMEOUT.toMillis());
            replies =
                    new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII));
            send("echo ready; " + CHAINED_REPLY_SCRIPT);
            assertThat(replies.readLine()).isEqualTo("ready");
        }

        void send(String line) throws IOException {
            socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
        }

        void receive() throws IOException {
            var timestamps = replies.readLine().split(" ", -1);
            assertThat(timestamps[0])
                    .as("previous timestamp according to the guest")
                    .isEqualTo(lastTimestamp);
            lastTimestamp = timestamps[1];
        }

        void roundTrip() throws IOException {
            send("");
            receive();
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    private static void startGuest(PairLab lab) throws InterruptedException {
        var spec = lab.spec();
        lab.useSpec(
                spec.withKernelBoot(PairLab.bootWithArgument(spec, "belay.shell=10"))
                        .withNics(List.of(spec.nics().getFirst().withIpv6(Ipv6.HELD))));
        lab.start(lab.a, 1);
        await().atMost(TIMEOUT).until(() -> lab.isReachableOverIpv6(Duration.ofSeconds(1)));
    }

    /**
     * Kills the primary right after a reply. The secondary has the timestamp from that reply only
     * if the reply was held back until a checkpoint.
     */
    @Test
    void connectionsSurviveTakeoverWithoutLosingState() throws Exception {
        try (var lab = new PairLab()) {
            startGuest(lab);
            try (var client = new ChainedReplyClient(lab.guestIpv6Address());
                    var clientAwaitingReply = new ChainedReplyClient(lab.guestIpv6Address())) {
                for (int epoch = 1; epoch <= TAKEOVER_COUNT; epoch++) {
                    var primary = epoch % 2 == 1 ? lab.a : lab.b;
                    var secondary = epoch % 2 == 1 ? lab.b : lab.a;
                    lab.establishPair(primary, epoch, secondary, epoch + 1);
                    long startNanos = System.nanoTime();
                    client.roundTrip();
                    client.roundTrip();
                    long twoRoundTripsNanos = System.nanoTime() - startNanos;
                    clientAwaitingReply.send("");
                    lab.qemuProcess(primary, epoch).destroyForcibly();
                    startNanos = System.nanoTime();
                    RealPairTest.awaitEvent(secondary, ReplicaEvent.PeerLost.class);
                    QemuLab.awaitResult(
                            secondary
                                    .hypervisor()
                                    .pairs()
                                    .goSolo(lab.replicaId(epoch + 1), lab.replicaId(epoch)));
                    client.roundTrip();
                    clientAwaitingReply.receive();
                    System.out.printf(
                            "measured: takeover %d, %d ms per held reply, both answered after %d ms%n",
                            epoch,
                            twoRoundTripsNanos / 2_000_000,
                            (System.nanoTime() - startNanos) / 1_000_000);
                    lab.kill(primary, epoch);
                }
            }
        }
    }

    @Test
    void connectionSurvivesNodeRestartAndLossOfSecondary() throws Exception {
        try (var lab = new PairLab()) {
            startGuest(lab);
            lab.establishPair(lab.a, 1, lab.b, 2);
            try (var client = new ChainedReplyClient(lab.guestIpv6Address());
                    var download = new Socket(lab.guestIpv6Address(), 10)) {
                download.setSoTimeout((int) TIMEOUT.toMillis());
                download.getOutputStream()
                        .write(
                                "head -c 500000 /dev/zero; exit\n"
                                        .getBytes(StandardCharsets.US_ASCII));
                long startNanos = System.nanoTime();
                assertThat(download.getInputStream().readAllBytes()).hasSize(500_000);
                System.out.printf(
                        "measured: 500 kB in %d ms%n",
                        (System.nanoTime() - startNanos) / 1_000_000);

                QemuLab.awaitResult(lab.a.simulateNodeRestart().replicas().reattach());
                client.roundTrip();
                long checkpointsBefore = lab.a.hypervisor().checkpointCount(lab.replicaId(1));
                client.roundTrip();
                client.roundTrip();
                assertThat(lab.a.hypervisor().checkpointCount(lab.replicaId(1)))
                        .isGreaterThan(checkpointsBefore);

                client.send("");
                lab.kill(lab.b, 2);
                QemuLab.awaitResult(
                        lab.a.hypervisor().pairs().goSolo(lab.replicaId(1), lab.replicaId(2)));
                client.receive();
                client.roundTrip();
                lab.establishPair(lab.a, 1, lab.b, 3);
                client.roundTrip();
            }
        }
    }
}
