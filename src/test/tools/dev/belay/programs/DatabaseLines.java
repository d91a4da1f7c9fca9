package dev.belay.programs;

import java.io.IOException;
import java.util.function.BiPredicate;

/** Lines in the guest's data base, numbered in the order in which they came. */
public final class DatabaseLines implements AutoCloseable {
    private static final int AT_ONCE = 1000;

    private final Database database;

    public DatabaseLines(DebianGuest guest) throws IOException {
        database = new Database(guest);
    }

    /** Adds a line, and returns its number once it is on the disk. */
    public long append(String line) throws IOException {
        return database.ask(connection -> {
            try (var entry =
                    connection.prepareStatement(
                            "insert into lines (text) values (?) returning number")) {
                entry.setString(1, line);
                return Database.number(entry);
            }
        });
    }

    /** The number of the last line. */
    public long length() throws IOException {
        return database.ask(connection -> {
            try (var question =
                    connection.prepareStatement("select coalesce(max(number), 0) from lines")) {
                return Database.number(question);
            }
        });
    }

    /**
     * Reads all lines in their order.
     *
     * @param reader takes a line with its number, and says whether more are wanted
     */
    public void read(BiPredicate<Long, String> reader) throws IOException {
        boolean _ =
                database.ask(connection -> {
                    // Only in a transaction the rows come in parts.
                    connection.setAutoCommit(false);
                    try (var question =
                            connection.prepareStatement(
                                    "select number, text from lines order by number")) {
                        question.setFetchSize(AT_ONCE);
                        try (var lines = question.executeQuery()) {
                            while (lines.next()
                                    && reader.test(lines.getLong(1), lines.getString(2))) {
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
