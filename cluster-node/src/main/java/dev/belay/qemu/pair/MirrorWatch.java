package dev.belay.qemu.pair;

import dev.belay.cluster.Refusal;
import dev.belay.model.PairAddress;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongPredicate;

/**
 * Whether the storage daemon that keeps a mirror is there: an NBD server greets whoever connects.
 * Nothing else tells of one that falls silent, since TCP waits for minutes, and so would the guest.
 * That its node's process is away says nothing about it; nor does its silence while this server
 * does not hear the quorum either.
 */
final class MirrorWatch {
    /** So many unanswered ones in a row: counted, as this server may have stood still itself. */
    private static final int TRIES = 4;

    /** Where the guest would have to start anew without it. */
    private static final int LAST_TRIES = 10 * TRIES;

    private final PairAddress at;
    private final Duration silence;
    private final LongPredicate quorumHeardSince;
    private final int patienceMillis;

    private final int tries;

    /**
     * @param silence that is borne
     * @param quorumHeardSince a moment on System.nanoTime
     * @param isOnly whether the guest has no other disks
     */
    MirrorWatch(PairAddress at, Duration silence, LongPredicate quorumHeardSince, boolean isOnly) {
        this.at = at;
        this.silence = silence;
        this.quorumHeardSince = quorumHeardSince;
        this.tries = isOnly ? LAST_TRIES : TRIES;
        this.patienceMillis = (int) Math.max(1, silence.dividedBy(TRIES).toMillis());
    }

    /** Until it is told, once, or over. Blocks. */
    void run(BooleanSupplier over, Consumer<String> lost) {
        var unanswered = 0;
        var silentFrom = 0L;
        while (!over.getAsBoolean()) {
            var next = TimeMark.after(Duration.ofMillis(patienceMillis));
            var why = Optional.<String>empty();
            try {
                awaitGreeting();
                unanswered = 0;
            } catch (IOException e) {
                unanswered++;
                if (unanswered == 1) {
                    silentFrom = System.nanoTime();
                }
                if (Refusal.is(e)) {
                    why = Optional.of("its storage daemon is refusing connections");
                } else if (unanswered >= tries && quorumHeardSince.test(silentFrom)) {
                    why =
                            Optional.of(
                                    "its storage daemon has not responded for %d ms (%s)"
                                            .formatted(
                                                    unanswered * (long) patienceMillis,
                                                    e.getMessage()));
                }
            }
            if (why.isPresent()) {
                lost.accept(why.get());
                return;
            }
            if (!Waiting.millis(next.remaining().toMillis())) {
                return;
            }
        }
    }

    private void awaitGreeting() throws IOException {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(at.host(), at.disks()), patienceMillis);
            socket.setSoTimeout(patienceMillis);
            if (socket.getInputStream().read() < 0) {
                throw new IOException("connection closed");
            }
        }
    }
}
