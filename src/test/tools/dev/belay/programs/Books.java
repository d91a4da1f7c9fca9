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
 * @param repeated entries that are there more than once
 * @param unasked entries that nobody can have made
 * @param sums of all accounts, tellers, branches and the history, which must agree
 */
public record Books(long acknowledged, long missing, long repeated, long unasked, List<Long> sums) {
    private static final List<String> SUMS =
            List.of(
                    "select sum(abalance) from pgbench_accounts",
                    "select sum(tbalance) from pgbench_tellers",
                    "select sum(bbalance) from pgbench_branches",
                    "select coalesce(sum(delta), 0) from pgbench_history");

    /**
     * Reads them.
     *
     * @param writers how many transactions of each {@link DatabaseWriter} were acknowledged. One
     *     more may be there, whose acknowledgement was lost
     */
    public static Books of(DebianGuest guest, Map<String, Long> writers) throws IOException {
        try (var database = new Database(guest)) {
            var entries = new HashMap<String, List<Long>>();
            for (var writer : writers.keySet()) {
                entries.put(writer, entries(database, writer));
            }
            var sums = new ArrayList<Long>();
            for (var sum : SUMS) {
                sums.add(
                        database.ask(connection -> {
                            try (var question = connection.prepareStatement(sum)) {
                                return Database.number(question);
                            }
                        }));
            }
            return of(writers, entries, sums);
        }
    }

    /**
     * Compares what was acknowledged with what is there.
     *
     * @param entries the numbers of each writer's transactions
     */
    static Books of(Map<String, Long> writers, Map<String, List<Long>> entries, List<Long> sums) {
        long missing = 0;
        long repeated = 0;
        long unasked = 0;
        for (var writer : writers.entrySet()) {
            long acknowledged = writer.getValue();
            var there = entries.getOrDefault(writer.getKey(), List.of());
            var different = new HashSet<>(there);
            repeated += there.size() - different.size();
            missing +=
                    acknowledged
                            - different.stream().filter(number -> number <= acknowledged).count();
            unasked += different.stream().filter(number -> number > acknowledged + 1).count();
        }
        long all = writers.values().stream().mapToLong(Long::longValue).sum();
        return new Books(all, missing, repeated, unasked, List.copyOf(sums));
    }

    private static List<Long> entries(Database database, String writer) throws IOException {
        return database.ask(connection -> {
            try (var question =
                    connection.prepareStatement(
                            "select split_part(filler, ' ', 2)::bigint from pgbench_history"
                                    + " where split_part(filler, ' ', 1) = ?")) {
                question.setString(1, writer);
                return numbers(question);
            }
        });
    }

    private static List<Long> numbers(PreparedStatement question) throws SQLException {
        var numbers = new ArrayList<Long>();
        try (var rows = question.executeQuery()) {
            while (rows.next()) {
                numbers.add(rows.getLong(1));
            }
        }
        return numbers;
    }

    /** Whether nothing that was acknowledged is missing, and all fits together. */
    public boolean areWhole() {
        return missing == 0
                && repeated == 0
                && unasked == 0
                && sums.stream().distinct().count() == 1;
    }
}
