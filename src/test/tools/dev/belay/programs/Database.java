package dev.belay.programs;

import dev.belay.lab.SteadyClient;
import java.io.IOException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Properties;

/** A connection to the guest's PostgreSQL, with the tables of pgbench. */
final class Database implements AutoCloseable {
    private final Connection connection;

    Database(DebianGuest guest) throws IOException {
        var how = new Properties();
        how.setProperty("user", "bench");
        how.setProperty("sslmode", "disable");
        how.setProperty("connectTimeout", "30");
        how.setProperty("socketTimeout", Long.toString(SteadyClient.LONGEST_WAIT.toSeconds()));
        try {
            connection =
                    DriverManager.getConnection(
                            "jdbc:postgresql://" + guest.address() + "/bench", how);
        } catch (SQLException e) {
            throw failed(e);
        }
    }

    /** Something that one asks a data base. */
    @FunctionalInterface
    interface Work<T> {
        T on(Connection connection) throws SQLException;
    }

    <T> T ask(Work<T> work) throws IOException {
        try {
            return work.on(connection);
        } catch (SQLException e) {
            throw failed(e);
        }
    }

    /** Answers a question that has one number for an answer. */
    static long number(PreparedStatement question) throws SQLException {
        try (var rows = question.executeQuery()) {
            if (!rows.next()) {
                throw new SQLException("query returned no rows: " + question);
            }
            return rows.getLong(1);
        }
    }

    private static IOException failed(SQLException e) {
        return new IOException("database error: " + e.getMessage(), e);
    }

    @Override
    public void close() throws IOException {
        try {
            connection.close();
        } catch (SQLException e) {
            throw failed(e);
        }
    }
}
