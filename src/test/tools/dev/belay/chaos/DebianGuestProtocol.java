package dev.belay.chaos;

import dev.belay.chaos.RecordingClient.Workload;
import dev.belay.programs.DatabaseLines;
import dev.belay.programs.DebianGuest;
import dev.belay.programs.WebClient;
import dev.belay.programs.WebPage;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * The client protocol for a Debian guest. Echo and boot ID requests go to nginx, and each written
 * line is stored in its own PostgreSQL transaction.
 */
record DebianGuestProtocol(DebianGuest guest) implements GuestProtocol {
    /** This timeout is short, so that a client retries soon when the guest is unreachable. */
    private static final Duration BOOT_ID_TIMEOUT = Duration.ofSeconds(2);

    @Override
    public Connection connect(String address, Workload workload, Duration timeout)
            throws IOException {
        return switch (workload) {
            case ECHO_ON_ONE_CONNECTION, ECHO_ON_NEW_CONNECTIONS ->
                    webConnection(WebClient.https(guest, WebPage.SMALL, timeout), "echo?text=");
            case READ_BOOT_ID ->
                    webConnection(WebClient.http(guest, WebPage.SMALL, BOOT_ID_TIMEOUT), "boot?");
            case WRITE_TO_DISK -> databaseConnection(new DatabaseLines(guest));
        };
    }

    private static Connection webConnection(WebClient client, String pathPrefix) {
        return new Connection() {
            @Override
            public String request(String text) throws IOException {
                return new String(client.get(pathPrefix + text), StandardCharsets.US_ASCII);
            }

            @Override
            public void close() throws IOException {
                client.close();
            }
        };
    }

    private static Connection databaseConnection(DatabaseLines database) {
        return new Connection() {
            @Override
            public String request(String text) throws IOException {
                return String.valueOf(database.append(text));
            }

            @Override
            public void close() throws IOException {
                database.close();
            }
        };
    }

    @Override
    public long storedLineCount(String address) throws IOException {
        try (var database = new DatabaseLines(guest)) {
            return database.lastLineNumber();
        }
    }

    @Override
    public void readLines(String address, LineConsumer consumer) throws IOException {
        try (var database = new DatabaseLines(guest)) {
            database.read(consumer::accept);
        }
    }

    @Override
    public Duration bootTimeout() {
        return DebianGuest.BOOT_TIMEOUT;
    }
}
