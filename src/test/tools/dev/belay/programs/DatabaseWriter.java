package dev.belay.programs;

import dev.belay.lab.GuestConnection;
import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A database client that runs pgbench's standard banking transaction for each request. Each
 * transaction also stores this client's name and the transaction number in {@code pgbench_history},
 * so that {@link TransactionAudit} can detect lost transactions.
 */
public final class DatabaseWriter implements GuestConnection {
    private static final int BRANCH_COUNT = 5;
    private static final int TELLER_COUNT = 50;
    private static final int MAX_AMOUNT = 5000;

    private final Database database;

    /** The name must be unique, because the database still holds the rows of earlier writers. */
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
    public boolean sendAndCheckReply(long transactionNumber) throws IOException {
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
