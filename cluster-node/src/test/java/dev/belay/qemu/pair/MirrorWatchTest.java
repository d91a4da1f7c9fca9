package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(300)
class MirrorWatchTest {
    private static final Duration SILENCE = Duration.ofMillis(400);

    /** Each try has a quarter of it, which is enough for an answer on a busy machine, too. */
    private static final Duration LONGER = Duration.ofSeconds(2);

    /** What a storage daemon does with each connection. */
    private interface Daemon {
        void answer(Socket connection, int number) throws IOException;
    }

    private static void greet(Socket connection) throws IOException {
        connection.getOutputStream().write('N');
        connection.close();
    }

    /** Why it was told to be lost. */
    private static List<String> watch(Daemon daemon, AtomicInteger tries) throws IOException {
        return watch(SILENCE, daemon, tries);
    }

    private static List<String> watch(Duration silence, Daemon daemon, AtomicInteger tries)
            throws IOException {
        try (var server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Thread.ofPlatform()
                    .daemon()
                    .start(() -> {
                        try {
                            while (true) {
                                var connection = server.accept();
                                daemon.answer(connection, tries.incrementAndGet());
                            }
                        } catch (IOException e) {
                            // It is closed.
                        }
                    });
            return watch(silence, server.getLocalPort(), _ -> true);
        }
    }

    /** A connection may be there a moment before the daemon has counted it. */
    private static void awaitTries(AtomicInteger tries, int expected) {
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> assertThat(tries).hasValue(expected));
    }

    private static List<String> watch(int port) {
        return watch(SILENCE, port, _ -> true);
    }

    private static List<String> watch(Duration silence, int port, LongPredicate quorumHeardSince) {
        var told = new ArrayList<String>();
        new MirrorWatch(PairAddress.ofMirror("127.0.0.1", port), silence, quorumHeardSince, false)
                .run(() -> !told.isEmpty(), told::add);
        return told;
    }

    @Test
    void oneThatIsNotThereIsRefusedAtOnce() throws IOException {
        try (var taken = new Socket()) {
            // Nobody listens there.
            taken.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));

            assertThat(watch(taken.getLocalPort()))
                    .containsExactly("its storage daemon is refusing connections");
        }
    }

    @Test
    void oneThatHangsIsLostAfterFourTries() throws IOException {
        var tries = new AtomicInteger();
        assertThat(watch(LONGER, (_, _) -> {}, tries))
                .singleElement()
                .asString()
                .contains("2000 ms");
        awaitTries(tries, 4);
    }

    /** It may be this server that nobody hears. */
    @Test
    void whoDoesNotHearTheQuorumBlamesNobody() throws IOException {
        try (var silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            var questions = new AtomicInteger();
            assertThat(watch(SILENCE, silent.getLocalPort(), _ -> questions.incrementAndGet() > 3))
                    .singleElement()
                    .asString()
                    .contains("700 ms");
        }
    }

    /** A greeting in between, and all is well again. */
    @Test
    void onlySilenceInARowCounts() throws IOException {
        var tries = new AtomicInteger();
        var told =
                watch(
                        LONGER,
                        (connection, number) -> {
                            if (number == 4) {
                                greet(connection);
                            }
                        },
                        tries);
        assertThat(told).hasSize(1);
        awaitTries(tries, 8);
    }

    /** A link that flaps, say: the silence that is borne is not used up in a moment. */
    @Test
    void failuresThatComeAtOnceTakeAsLongAsSilence() throws IOException {
        var tries = new AtomicInteger();
        var begun = System.nanoTime();
        assertThat(watch((connection, _) -> connection.close(), tries)).hasSize(1);
        assertThat(Duration.ofNanos(System.nanoTime() - begun))
                .isGreaterThan(SILENCE.multipliedBy(3).dividedBy(4).minusMillis(50));
        awaitTries(tries, 4);
    }
}
