package dev.belay.programs;

import java.io.IOException;
import java.util.function.BiPredicate;

/** Lines in the guest's data base, numbered in the order in which they came. */
public final class DatabaseLines implements AutoCloseable {
    private static final int FETCH_SIZE = 1000;

    private final Database database;

    public DatabaseLines(DebianGuest guest) throws IOException {
        database = new Database(guest);
    }

    /** Adds a line, and returns its number once it is on the disk. */
    public long append(String line) throws IOException {
        return database.execute(connection -> {
            try (var insert =
                    connection.prepareStatement(
                            "insert into lines (text) values (?) returning number")) {
                insert.setString(1, line);
                return Database.queryLong(insert);
            }
        });
    }

    /** The number of the last line. */
    public long lastLineNumber() throws IOException {
        return database.execute(connection -> {
            try (var query =
                    connection.prepareStatement("select coalesce(max(number), 0) from lines")) {
                return Database.queryLong(query);
            }
        });
    }

    /**
     * Reads all lines in their order.
     *
     * @param visitor takes a line with its number, and says whether more are wanted
     */
    public void read(BiPredicate<Long, String> visitor) throws IOException {
        boolean _ =
                database.execute(connection -> {
                    // Only in a transaction the rows come in parts.
                    connection.setAutoCommit(false);
                    try (var query =
                            connection.prepareStatement(
                                    "select number, text from lines order by number")) {
                        query.setFetchSize(FETCH_SIZE);
                        try (var lines = query.executeQuery()) {
                            while (lines.next()
                                    && visitor.test(lines.getLong(1), lines.getString(2))) {
                                // Each line is taken in the condition.
                            }
                        }
                        return true;
                    } finally {
                        connection.rollback();
                        connection.setAutoCommit(true);
                    }
                });
    }

    @Override
    public void close() throws IOException {
        database.close();
    }
}
