package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.PairAddress;
import dev.belay.os.Waiting;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Set;

/** A running guest's memory goes to the other server. Blocks. */
final class MemoryCopy {
    /** Of the last copy, for which the guest is paused. */
    private static final int SHORTEST_MILLIS = 20;

    private static final int LONGEST_MILLIS = 2_000;
    private static final double GROWTH = 1.25;

    private static final Set<String> FAILED = Set.of("failed", "cancelled", "completed", "none");

    private final PairQmp qmp;
    private final PairAddress at;
    private final String kind;

    /**
     * @param kind the capability of QEMU's migration that it needs besides
     */
    MemoryCopy(PairQmp qmp, PairAddress at, String kind) {
        this.qmp = qmp;
        this.at = at;
        this.kind = kind;
    }

    /**
     * Ends with the guest paused for the last step.
     *
     * @param parameters of the migration besides its own
     * @param check fails when it is to be given up
     */
    void run(ObjectNode parameters, RaiseProgress told, Runnable check) {
        qmp.capabilities(true, "return-path", "pause-before-switchover", kind);
        qmp.run(
                "migrate-set-parameters",
                parameters.put("max-bandwidth", 0).put("downtime-limit", pause(0)));
        qmp.run(
                "migrate",
                QmpClient.arguments()
                        .put("uri", PairCommand.migrationUri(at.host(), at.migration())));
        var passes = 1;
        while (true) {
            check.run();
            var now = qmp.run("query-migrate");
            var status = now.path("status").asText();
            if (status.equals("pre-switchover")) {
                told.at(100);
                return;
            }
            failWhenOver(status, now);
            var ram = now.path("ram");
            told.at(
                    RaiseProgress.percent(
                            ram.path("total").asLong() - ram.path("remaining").asLong(),
                            ram.path("total").asLong()));
            // Pages without a bit in them are told, not sent.
            told.expect(
                    ram.path("normal-bytes").asLong()
                            + ram.path("duplicate").asLong() * ram.path("page-size").asLong(),
                    ram.path("remaining").asLong());
            var seen = ram.path("dirty-sync-count").asInt();
            if (seen > passes) {
                passes = seen;
                qmp.run(
                        "migrate-set-parameters",
                        QmpClient.arguments().put("downtime-limit", pause(passes)));
            }
            Waiting.millis(4);
        }
    }

    /**
     * For how many ms the guest may be paused after so many passes over its memory: the longer, the
     * more it writes while that is sent.
     */
    static int pause(int passes) {
        return (int) Math.min(LONGEST_MILLIS, SHORTEST_MILLIS * Math.pow(GROWTH, passes));
    }

    /**
     * The last step, until the migration's status is that.
     *
     * @return false: not within the limit
     */
    boolean finish(String wanted, Duration limit, Runnable check) {
        qmp.run("migrate-continue", QmpClient.arguments().put("state", "pre-switchover"));
        return Waiting.until(
                limit,
                () -> {
                    check.run();
                    var now = qmp.run("query-migrate");
                    var status = now.path("status").asText();
                    if (!status.equals(wanted)) {
                        failWhenOver(status, now);
                    }
                    return status.equals(wanted);
                });
    }

    private static void failWhenOver(String status, JsonNode now) {
        if (FAILED.contains(status)) {
            throw new HypervisorException(
                    "the memory copy ended with status '"
                            + status
                            + "': "
                            + now.path("error-desc").asText("no reason given"),
                    true);
        }
    }
}
