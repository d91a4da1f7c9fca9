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
 * What the guest's data base has of the transactions that it acknowledged.
 *
 * @param acknowledged how many there were
 * @param missing how many of them are not there
 * @param duplicated entries that are there more than once
 * @param unexpected entries that nobody can have made
 * @param totals of all accounts, tellers, branches and the history, which must agree
 */
public record TransactionAudit(long acknowledged, long missing, long duplicated, long unexpected, List<Long> totals) {
    private static final List<String> TOTAL_QUERIES =
            List.of(
                    "select sum(abalance) from pgbench_accounts",
                    "select sum(tbalance) from pgbench_tellers",
                    "select sum(bbalance) from pgbench_branches",
                    "select coalesce(sum(delta), 0) from pgbench_history");

    /**
     * Reads them.
     *
     * @param acknowledgedByWriter how many transactions of each {@link DatabaseWriter} were acknowledged. One
     *     more may be there, whose acknowledgement was lost
     */
    public static TransactionAudit of(DebianGuest guest, Map<String, Long> acknowledgedByWriter) throws IOException {
        try (var database = new Database(guest)) {
            var storedByWriter = new HashMap<String, List<Long>>();
            for (var writer : acknowledgedByWriter.keySet()) {
                storedByWriter.put(writer, readTransactionNumbers(database, writer));
            }
            var totals = new ArrayList<Long>();
            for (var sql : TOTAL_QUERIES) {
                totals.add(
                        database.execute(connection -> {
                            try (var statement = connection.prepareStatement(sql)) {
                                return Database.queryLong(statement);
                            }
                        }));
            }
            return of(acknowledgedByWriter, storedByWriter, totals);
        }
    }

    /**
     * Compares what was acknowledged with what is there.
     *
     * @param storedByWriter the numbers of each writer's transactions
     */
    static TransactionAudit of(Map<String, Long> acknowledgedByWriter, Map<String, List<Long>> storedByWriter, List<Long> totals) {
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
        long totalAcknowledged = acknowledgedByWriter.values().stream().mapToLong(Long::longValue).sum();
        return new TransactionAudit(totalAcknowledged, missing, duplicated, unexpected, List.copyOf(totals));
    }

    private static List<Long> readTransactionNumbers(Database database, String writer) throws IOException {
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

    /** Whether nothing that was acknowledged is missing, and all fits together. */
    public boolean isConsistent() {
        return missing == 0
                && duplicated == 0
                && unexpected == 0
                && totals.stream().distinct().count() == 1;
    }
}
