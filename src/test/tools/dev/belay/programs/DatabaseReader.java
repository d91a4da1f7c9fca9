package dev.belay.programs;

import dev.belay.lab.Conversation;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ThreadLocalRandom;

/** Looks up an account, as {@code pgbench -S} does. */
public final class DatabaseReader implements Conversation {
    static final int ACCOUNTS = 500_000;
    private static final int LOOKS_AT_THE_CLOCK = 10;

    private final Database database;

    public DatabaseReader(DebianGuest guest) throws IOException {
        database = new Database(guest);
    }

    @Override
    public boolean ask(long number) throws IOException {
        return database.ask(connection -> {
            try (var question =
                    connection.prepareStatement(
                            "select abalance from pgbench_accounts where aid = ?")) {
                question.setInt(1, ThreadLocalRandom.current().nextInt(ACCOUNTS) + 1);
                var _ = Database.number(question);
                return true;
            }
        });
    }

    /**
     * How far the guest's clock is behind this machine's; negative when it is ahead. Of several
     * looks the quickest counts, as its answer is the least old.
     */
    public Duration clockBehind() throws IOException {
        return database.ask(connection -> {
            try (var question =
                    connection.prepareStatement(
                            "select (extract(epoch from clock_timestamp()) * 1000000)::bigint")) {
                var shortest = Long.MAX_VALUE;
                var behind = Duration.ZERO;
                for (int look = 0; look < LOOKS_AT_THE_CLOCK; look++) {
                    var asked = System.nanoTime();
                    var told = Duration.ofNanos(Database.number(question) * 1000);
                    var took = System.nanoTime() - asked;
                    if (took < shortest) {
                        shortest = took;
                        behind =
                                Duration.between(Instant.EPOCH, Instant.now())
                                        .minusNanos(took / 2)
                                        .minus(told);
                    }
                }
                return behind;
            }
        });
    }

    @Override
    public void close() throws IOException {
        database.close();
    }
}
