package dev.belay.programs;

import dev.belay.lab.GuestConnection;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Books an amount on an account, a teller and a branch in one transaction, as {@code pgbench} does.
 * The entry in the history bears the writer's name and the transaction's number, so that {@link
 * TransactionAudit} can tell whether it is there.
 */
public final class DatabaseWriter implements GuestConnection {
    private static final int BRANCH_COUNT = 5;
    private static final int TELLER_COUNT = 50;
    private static final int MAX_AMOUNT = 5000;

    private final Database database;

    /** The data base keeps what earlier writers wrote, so that each has another name. */
    private final String name = UUID.randomUUID().toString().substring(0, 8);

    public DatabaseWriter(DebianGuest guest) throws IOException {
        database = new Database(guest);
        database.execute(connection -> {
            connection.setAutoCommit(false);
            return true;
        });
    }

    String name() {
        return name;
    }

    @Override
    public boolean exchange(long transactionNumber) throws IOException {
        return database.execute(connection -> {
            runTransaction(connection, transactionNumber);
            connection.commit();
            return true;
        });
    }

    private void runTransaction(Connection connection, long transactionNumber) throws SQLException {
        var random = ThreadLocalRandom.current();
        int amount = random.nextInt(-MAX_AMOUNT, MAX_AMOUNT + 1);
        int account = random.nextInt(DatabaseReader.ACCOUNT_COUNT) + 1;
        int teller = random.nextInt(TELLER_COUNT) + 1;
        int branch = random.nextInt(BRANCH_COUNT) + 1;
        addToBalance(
                connection,
                "update pgbench_accounts set abalance = abalance + ? where aid = ?",
                amount,
                account);
        try (var query =
                connection.prepareStatement(
                        "select abalance from pgbench_accounts where aid = ?")) {
            query.setInt(1, account);
            var _ = Database.queryLong(query);
        }
        addToBalance(
                connection,
                "update pgbench_tellers set tbalance = tbalance + ? where tid = ?",
                amount,
                teller);
        addToBalance(
                connection,
                "update pgbench_branches set bbalance = bbalance + ? where bid = ?",
                amount,
                branch);
        try (var insert =
                connection.prepareStatement(
                        "insert into pgbench_history (tid, bid, aid, delta, mtime, filler)"
                                + " values (?, ?, ?, ?, current_timestamp, ?)")) {
            insert.setInt(1, teller);
            insert.setInt(2, branch);
            insert.setInt(3, account);
            insert.setInt(4, amount);
            insert.setString(5, name + " " + transactionNumber);
            insert.executeUpdate();
        }
    }

    private static void addToBalance(Connection connection, String updateSql, int amount, int id)
            throws SQLException {
        try (var statement = connection.prepareStatement(updateSql)) {
            statement.setInt(1, amount);
            statement.setInt(2, id);
            if (statement.executeUpdate() != 1) {
                throw new SQLException("row " + id + " not found for: " + updateSql);
            }
        }
    }

    @Override
    public void close() throws IOException {
        database.close();
    }
}
