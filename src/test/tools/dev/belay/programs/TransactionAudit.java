package dev.belay.programs;

import java.io.IOException;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;

/**
 * Compares the transactions that a PostgreSQL database in a test guest acknowledged with those that
 * it stored.
 *
 * @param unexpected the number of stored transactions that no client sent
 * @param tableTotals the sum of the amounts in each of pgbench's four tables; all four sums must be
 *     equal
 */
public record TransactionAudit(
        long acknowledged, long missing, long duplicated, long unexpected, List<Long> tableTotals) {
    private static final List<String> TABLE_TOTAL_QUERIES =
            List.of(
                    "select sum(abalance) from pgbench_accounts",
                    "select sum(tbalance) from pgbench_tellers",
                    "select sum(bbalance) from pgbench_branches",
                    "select coalesce(sum(delta), 0) from pgbench_history");

    /**
     * Audits the guest's database. Each writer may have one stored transaction that was not
     * acknowledged, because the reply may have been lost.
     *
     * @param acknowledgedByWriter the number of acknowledged transactions, keyed by {@link
     *     DatabaseWriter} name
     */
    public static TransactionAudit of(DebianGuest guest, Map<String, Long> acknowledgedByWriter)
            throws IOException {
        try (var database = new Database(guest)) {
            var storedByWriter = new HashMap<String, List<Long>>();
            for (var writer : acknowledgedByWriter.keySet()) {
                storedByWriter.put(writer, readTransactionNumbers(database, writer));
            }
            var tableTotals = new ArrayList<Long>();
            for (var sql : TABLE_TOTAL_QUERIES) {
                tableTotals.add(
                        database.execute(connection -> {
                            try (var statement = connection.prepareStatement(sql)) {
                                return Database.queryLong(statement);
                            }
                        }));
            }
            return of(acknowledgedByWriter, storedByWriter, tableTotals);
        }
    }

    /** Audits the stored transaction numbers. Each writer numbers its transactions from 1. */
    static TransactionAudit of(
            Map<String, Long> acknowledgedByWriter,
            Map<String, List<Long>> storedByWriter,
            List<Long> tableTotals) {
        long missing = 0;
        long duplicated = 0;
        long unexpected = 0;
        for (var writer : acknowledgedByWriter.entrySet()) {
            long acknowledged = writer.getValue();
            var stored = storedByWriter.getOrDefault(writer.getKey(), List.of());
            var distinct = new HashSet<>(stored);
            duplicated += stored.size() - distinct.size();
            missing +=
                    acknowledged
                            - distinct.stream().filter(number -> number <= acknowledged).count();
            unexpected += distinct.stream().filter(number -> number > acknowledged + 1).count();
        }
        long totalAcknowledged =
                acknowledgedByWriter.values().stream().mapToLong(Long::longValue).sum();
        return new TransactionAudit(
                totalAcknowledged, missing, duplicated, unexpected, List.copyOf(tableTotals));
    }

    private static List<Long> readTransactionNumbers(Database database, String writer)
            throws IOException {
        return database.execute(connection -> {
            try (var statement =
                    connection.prepareStatement(
                            "select split_part(filler, ' ', 2)::bigint from pgbench_history"
                                    + " where split_part(filler, ' ', 1) = ?")) {
                statement.setString(1, writer);
                return queryLongs(statement);
            }
        });
    }

    private static List<Long> queryLongs(PreparedStatement statement) throws SQLException {
        var numbers = new ArrayList<Long>();
        try (var rows = statement.executeQuery()) {
            while (rows.next()) {
                numbers.add(rows.getLong(1));
            }
        }
        return numbers;
    }

    public boolean isConsistent() {
        return missing == 0
                && duplicated == 0
                && unexpected == 0
                && tableTotals.stream().distinct().count() == 1;
    }
}
