package dev.belay.chaos;

import dev.belay.chaos.Talk.Manner;
import dev.belay.programs.DatabaseLines;
import dev.belay.programs.DebianGuest;
import dev.belay.programs.Page;
import dev.belay.programs.WebClient;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * What a guest with nginx and PostgreSQL speaks: an echo by HTTPS, transactions for lines, and the
 * boot's id by HTTP.
 */
record RealPrograms(DebianGuest guest) implements Language {
    /** A client in a network where the guest is not shall soon look again. */
    private static final Duration LOOK = Duration.ofSeconds(2);

    @Override
    public Exchange connect(String address, Manner manner, Duration patience) throws IOException {
        return switch (manner) {
            case HOLDS, COMES -> web(WebClient.https(guest, Page.SMALL, patience), "echo?text=");
            case LOOKS -> web(WebClient.http(guest, Page.SMALL, LOOK), "boot?");
            case WRITES -> lines(new DatabaseLines(guest));
        };
    }

    private static Exchange web(WebClient client, String path) {
        return new Exchange() {
            @Override
            public String ask(String text) throws IOException {
                return new String(client.get(path + text), StandardCharsets.US_ASCII);
            }

            @Override
            public void close() throws IOException {
                client.close();
            }
        };
    }

    private static Exchange lines(DatabaseLines lines) {
        return new Exchange() {
            @Override
            public String ask(String text) throws IOException {
                return String.valueOf(lines.append(text));
            }

            @Override
            public void close() throws IOException {
                lines.close();
            }
        };
    }

    @Override
    public long length(String address) throws IOException {
        try (var lines = new DatabaseLines(guest)) {
            return lines.length();
        }
    }

    @Override
    public void read(String address, Reader reader) throws IOException {
        try (var lines = new DatabaseLines(guest)) {
            lines.read(reader::take);
        }
    }

    @Override
    public Duration boot() {
        return DebianGuest.BOOT;
    }
}
