package dev.belay.chaos;

import dev.belay.chaos.Language.Exchange;
import dev.belay.chaos.TestedCluster.Guest;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * A client of a guest that notes each question and what became of it. After a loss it comes back on
 * a new connection; no text is sent twice.
 */
final class Talk implements AutoCloseable {
    private static final long END_MILLIS = 2_000;
    private static final Duration LOOK = Duration.ofSeconds(2);

    private static final long BETWEEN_TRIES_MILLIS = 200;

    /** What a client does. */
    enum Manner {
        /** Holds one connection and counts its replies. */
        HOLDS(7, false, Duration.ofMillis(50)),
        /** Comes anew each time, as strangers do. */
        COMES(7, true, Duration.ofMillis(250)),
        /** Writes lines to the guest's disk. */
        WRITES(8, false, Duration.ofMillis(100)),
        /** Asks which boot answers. */
        LOOKS(9, true, Duration.ofMillis(500));

        private final int port;
        private final boolean anew;
        private final Duration pause;

        Manner(int port, boolean anew, Duration pause) {
            this.port = port;
            this.anew = anew;
            this.pause = pause;
        }

        /** Where the test guest answers it. The judge knows by it what a reply means. */
        int port() {
            return port;
        }
    }

    private final Recorder recorder;
    private final String name;
    private final Guest guest;
    private final String from;
    private final Manner manner;
    private final Duration patience;
    private final BooleanSupplier enter;
    private final Thread thread;
    private volatile boolean closed;
    private volatile Optional<Exchange> exchange = Optional.empty();
    private long questions;
    private long connections;

    /**
     * @param name no two clients have the same
     * @param from {@code outside}, or the server in whose network it is
     * @param patience after which a reply is lost
     * @param enter goes into that network; false: there is none now
     */
    Talk(
            Recorder recorder,
            String name,
            Guest guest,
            String from,
            Manner manner,
            Duration patience,
            BooleanSupplier enter) {
        this.recorder = recorder;
        this.name = name;
        this.guest = guest;
        this.from = from;
        this.manner = manner;
        this.patience = patience;
        this.enter = enter;
        thread = Thread.ofPlatform().daemon().name(name).start(this::run);
    }

    /** Whether the guest says which boot it is, how long it is up and what it has answered. */
    static boolean isTestGuest(String address) {
        try (var connection = PlainLines.OF_THE_TEST_GUEST.connect(address, Manner.LOOKS, LOOK)) {
            return connection.ask("").matches("[0-9a-f-]{36} [0-9.]+ [0-9]+");
        } catch (IOException e) {
            return false;
        }
    }

    private void run() {
        while (!closed) {
            try {
                if (enter.getAsBoolean()) {
                    talk();
                }
                Thread.sleep(manner.anew ? manner.pause.toMillis() : BETWEEN_TRIES_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void talk() throws InterruptedException {
        long begun = System.nanoTime();
        try (var connection = guest.language().connect(guest.address(), manner, patience)) {
            exchange = Optional.of(connection);
            connections++;
            if (manner == Manner.LOOKS) {
                // What counts is that nobody had asked before.
                ask(begun, "?", connection);
                return;
            }
            do {
                ask(System.nanoTime(), name + "-" + (questions + 1), connection);
                if (!manner.anew) {
                    Thread.sleep(manner.pause);
                }
            } while (!manner.anew && !closed);
        } catch (IOException e) {
            // Nobody is there, or the connection was lost. What was asked has been noted.
        }
    }

    private void ask(long at, String text, Exchange connection) throws IOException {
        long id = ++questions;
        recorder.note(
                at,
                name,
                "ask",
                "id",
                id,
                "vm",
                guest.name(),
                "conn",
                connections,
                "port",
                manner.port,
                "from",
                from,
                "text",
                text);
        try {
            recorder.note(name, "got", "id", id, "text", connection.ask(text));
        } catch (IOException e) {
            if (!closed) {
                recorder.note(name, "lost", "id", id, "text", String.valueOf(e.getMessage()));
            }
            throw e;
        }
    }

    @Override
    public void close() {
        closed = true;
        try {
            if (exchange.isPresent()) {
                exchange.get().close();
            }
            thread.interrupt();
            thread.join(END_MILLIS);
        } catch (IOException e) {
            // The connection was closed already.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
