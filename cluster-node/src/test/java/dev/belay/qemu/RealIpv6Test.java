package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.Ipv6;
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

/** A real guest in lockstep, whose IPv6 is held until the next checkpoint. */
@Tag("lockstep")
@Timeout(1800)
class RealIpv6Test {
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final int TAKEOVERS = Boolean.getBoolean("belay.deep") ? 20 : 2;

    /** Each reply repeats the last one's number, and adds one that the secondary cannot guess. */
    private static final String CHAIN =
            "old=0; while read l; do { read l; read l; read a b new c; } </proc/timer_list; echo $old $new; old=$new; done";

    /** A client that notices if the guest has forgotten a reply. */
    private static final class Chain implements AutoCloseable {
        private final Socket socket;
        private final BufferedReader replies;
        private String last = "0";

        Chain(String host) throws IOException {
            socket = new Socket(host, 10);
            socket.setSoTimeout((int) PATIENCE.toMillis());
            replies =
                    new BufferedReader(
                            new InputStreamReader(
                                    socket.getInputStream(), StandardCharsets.US_ASCII));
            send("echo ready; " + CHAIN);
            assertThat(replies.readLine()).isEqualTo("ready");
        }

        void send(String line) throws IOException {
            socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
        }

        void receive() throws IOException {
            var numbers = replies.readLine().split(" ", -1);
            assertThat(numbers[0]).as("the guest's memory of its last reply").isEqualTo(last);
            last = numbers[1];
        }

        void ask() throws IOException {
            send("");
            receive();
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    private static void start(PairLab lab) throws InterruptedException {
        var spec = lab.spec();
        lab.becomes(
                spec.withBoot(PairLab.boot(spec, "belay.shell=10"))
                        .withNics(List.of(spec.nics().getFirst().withIpv6(Ipv6.HELD))));
        lab.start(lab.a, 1);
        await().atMost(PATIENCE).until(() -> lab.answersIpv6(Duration.ofSeconds(1)));
    }

    /** The primary dies right after a reply, which an early release would have made unsafe. */
    @Test
    void noTakeoverForgetsAReplyOrSilencesAConnection() throws Exception {
        try (var lab = new PairLab()) {
            start(lab);
            try (var one = new Chain(lab.guestIpv6());
                    var other = new Chain(lab.guestIpv6())) {
                for (int epoch = 1; epoch <= TAKEOVERS; epoch++) {
                    var primary = epoch % 2 == 1 ? lab.a : lab.b;
                    var secondary = epoch % 2 == 1 ? lab.b : lab.a;
                    lab.pair(primary, epoch, secondary, epoch + 1);
                    long begun = System.nanoTime();
                    one.ask();
                    one.ask();
                    long held = System.nanoTime() - begun;
                    other.send("");
                    lab.qemu(primary, epoch).destroyForcibly();
                    begun = System.nanoTime();
                    RealPairTest.await(secondary, ReplicaEvent.PartnerLost.class);
                    QemuLab.get(
                            secondary
                                    .hypervisor()
                                    .pairs()
                                    .goSolo(lab.right(epoch + 1), lab.right(epoch)));
                    one.ask();
                    other.receive();
                    System.out.printf(
                            "measured: takeover %d, %d ms per held reply, both answered after %d ms%n",
                            epoch, held / 2_000_000, (System.nanoTime() - begun) / 1_000_000);
                    lab.kill(primary, epoch);
                }
            }
        }
    }

    @Test
    void holdingOutlivesARestartOfTheNodeAndEndsWithTheSecondary() throws Exception {
        try (var lab = new PairLab()) {
            start(lab);
            lab.pair(lab.a, 1, lab.b, 2);
            try (var client = new Chain(lab.guestIpv6());
                    var download = new Socket(lab.guestIpv6(), 10)) {
                download.setSoTimeout((int) PATIENCE.toMillis());
                download.getOutputStream()
                        .write(
                                "head -c 500000 /dev/zero; exit\n"
                                        .getBytes(StandardCharsets.US_ASCII));
                long begun = System.nanoTime();
                assertThat(download.getInputStream().readAllBytes()).hasSize(500_000);
                System.out.printf(
                        "measured: 500 kB in %d ms%n", (System.nanoTime() - begun) / 1_000_000);

                QemuLab.get(lab.a.reopen().replicas().adopt());
                client.ask();
                long checkpoints = lab.a.hypervisor().checkpoints(lab.right(1));
                client.ask();
                client.ask();
                assertThat(lab.a.hypervisor().checkpoints(lab.right(1))).isGreaterThan(checkpoints);

                client.send("");
                lab.kill(lab.b, 2);
                QemuLab.get(lab.a.hypervisor().pairs().goSolo(lab.right(1), lab.right(2)));
                client.receive();
                client.ask();
                lab.pair(lab.a, 1, lab.b, 3);
                client.ask();
            }
        }
    }
}
