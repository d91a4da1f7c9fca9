package dev.belay.programs;

import dev.belay.lab.GuestConnection;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A read-only database client. Each request looks up a random account, as {@code pgbench -S} does.
 */
public final class DatabaseReader implements GuestConnection {
    static final int ACCOUNT_COUNT = 500_000;
    private static final int CLOCK_SAMPLES = 10;

    private final Database database;

    public DatabaseReader(DebianGuest guest) throws IOException {
        database = new Database(guest);
    }

    @Override
    public boolean sendAndCheckReply(long sequenceNumber) throws IOException {
        return database.execute(connection -> {
            try (var query =
                    connection.prepareStatement(
                            "select abalance from pgbench_accounts where aid = ?")) {
                query.setInt(1, ThreadLocalRandom.current().nextInt(ACCOUNT_COUNT) + 1);
                var _ = Database.queryLong(query);
                return true;
            }
        });
    }

    /**
     * Returns how far the guest's clock is behind the host's, or a negative value if it is ahead.
     */
    public Duration clockLag() throws IOException {
        return database.execute(connection -> {
            try (var query =
                    connection.prepareStatement(
                            "select (extract(epoch from clock_timestamp()) * 1000000)::bigint")) {
                var minRoundTripNanos = Long.MAX_VALUE;
                var lag = Duration.ZERO;
                for (int sample = 0; sample < CLOCK_SAMPLES; sample++) {
                    var sentAtNanos = System.nanoTime();
                    var guestTime = Duration.ofNanos(Database.queryLong(query) * 1000);
                    var roundTripNanos = System.nanoTime() - sentAtNanos;
                    if (roundTripNanos < minRoundTripNanos) {
                        minRoundTripNanos = roundTripNanos;
                        lag =
                                Duration.between(Instant.EPOCH, Instant.now())
                                        .minusNanos(roundTripNanos / 2)
                                        .minus(guestTime);
                    }
                }
                return lag;
            }
        });
    }

    @Override
    public void close() throws IOException {
        database.close();
    }
}
