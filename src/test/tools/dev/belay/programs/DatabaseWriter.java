package dev.belay.programs;

import dev.belay.lab.Conversation;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Books an amount on an account, a teller and a branch in one transaction, as {@code pgbench} does.
 * The entry in the history bears the writer's name and the transaction's number, so that {@link
 * Books} can tell whether it is there.
 */
public final class DatabaseWriter implements Conversation {
    private static final int BRANCHES = 5;
    private static final int TELLERS = 50;
    private static final int MOST = 5000;

    private final Database database;

    /** The data base keeps what earlier writers wrote, so that each has another name. */
    private final String name = UUID.randomUUID().toString().substring(0, 8);

    public DatabaseWriter(DebianGuest guest) throws IOException {
        database = new Database(guest);
        database.ask(connection -> {
            connection.setAutoCommit(false);
            return true;
        });
    }

    String name() {
        return name;
    }

    @Override
    public boolean ask(long number) throws IOException {
        return database.ask(connection -> {
            book(connection, number);
            connection.commit();
            return true;
        });
    }

    private void book(Connection connection, long number) throws SQLException {
        var dice = ThreadLocalRandom.current();
        int amount = dice.nextInt(-MOST, MOST + 1);
        int account = dice.nextInt(DatabaseReader.ACCOUNTS) + 1;
        int teller = dice.nextInt(TELLERS) + 1;
        int branch = dice.nextInt(BRANCHES) + 1;
        add(
                connection,
                "update pgbench_accounts set abalance = abalance + ? where aid = ?",
                amount,
                account);
        try (var question =
                connection.prepareStatement(
                        "select abalance from pgbench_accounts where aid = ?")) {
            question.setInt(1, account);
            var _ = Database.number(question);
        }
        add(
                connection,
                "update pgbench_tellers set tbalance = tbalance + ? where tid = ?",
                amount,
                teller);
        add(
                connection,
                "update pgbench_branches set bbalance = bbalance + ? where bid = ?",
                amount,
                branch);
        try (var entry =
                connection.prepareStatement(
                        "insert into pgbench_history (tid, bid, aid, delta, mtime, filler)"
                                + " values (?, ?, ?, ?, current_timestamp, ?)")) {
            entry.setInt(1, teller);
            entry.setInt(2, branch);
            entry.setInt(3, account);
            entry.setInt(4, amount);
            entry.setString(5, name + " " + number);
            entry.executeUpdate();
        }
    }

    private static void add(Connection connection, String update, int amount, int to)
            throws SQLException {
        try (var booking = connection.prepareStatement(update)) {
            booking.setInt(1, amount);
            booking.setInt(2, to);
            if (booking.executeUpdate() != 1) {
                throw new SQLException("row " + to + " not found for: " + update);
            }
        }
    }

    @Override
    public void close() throws IOException {
        database.close();
    }
}
