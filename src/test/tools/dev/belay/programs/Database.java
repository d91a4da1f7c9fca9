package dev.belay.programs;

import dev.belay.lab.SteadyClient;
import java.io.IOException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Properties;

/** A connection to the guest's PostgreSQL database, which contains the standard pgbench tables. */
final class Database implements AutoCloseable {
    private final Connection connection;

    Database(DebianGuest guest) throws IOException {
        var properties = new Properties();
        properties.setProperty("user", "bench");
        properties.setProperty("sslmode", "disable");
        properties.setProperty("connectTimeout", "30");
        properties.setProperty(
                "socketTimeout", Long.toString(SteadyClient.REPLY_TIMEOUT.toSeconds()));
        try {
            connection =
                    DriverManager.getConnection(
                            "jdbc:postgresql://" + guest.address() + "/bench", properties);
        } catch (SQLException e) {
            throw toIoException(e);
        }
    }

    @FunctionalInterface
    interface Work<T> {
        T run(Connection connection) throws SQLException;
    }

    <T> T execute(Work<T> work) throws IOException {
        try {
            return work.run(connection);
        } catch (SQLException e) {
            throw toIoException(e);
        }
    }

    static long queryLong(PreparedStatement statement) throws SQLException {
        try (var rows = statement.executeQuery()) {
            if (!rows.next()) {
                throw new SQLException("query returned no rows: " + statement);
            }
            return rows.getLong(1);
        }
    }

    private static IOException toIoException(SQLException e) {
        return new IOException("database error: " + e.getMessage(), e);
    }

    @Override
    public void close() throws IOException {
        try {
            connection.close();
        } catch (SQLException e) {
            throw toIoException(e);
        }
    }
}
