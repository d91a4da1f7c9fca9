package dev.belay.programs;

import java.io.IOException;
import java.util.function.BiPredicate;

/** An append-only log of sequentially numbered lines in the guest's database. */
public final class DatabaseLines implements AutoCloseable {
    private static final int FETCH_SIZE = 1000;

    private final Database database;

    public DatabaseLines(DebianGuest guest) throws IOException {
        database = new Database(guest);
    }

    /** Appends a line, waits until the line is durable, and returns its number. */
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

    public long lastLineNumber() throws IOException {
        return database.execute(connection -> {
            try (var query =
                    connection.prepareStatement("select coalesce(max(number), 0) from lines")) {
                return Database.queryLong(query);
            }
        });
    }

    /** Passes each line's number and text to the visitor, in order, until it returns false. */
    public void read(BiPredicate<Long, String> visitor) throws IOException {
        boolean _ =
                database.execute(connection -> {
                    // The driver honors the fetch size only inside a transaction.
                    connection.setAutoCommit(false);
                    try (var query =
                            connection.prepareStatement(
                                    "select number, text from lines order by number")) {
                        query.setFetchSize(FETCH_SIZE);
                        try (var rows = query.executeQuery()) {
                            while (rows.next()
                                    && visitor.test(rows.getLong(1), rows.getString(2))) {
                                // The loop condition consumes each row.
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
