package dev.belay.qemu.migration;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.decision.replica.SyncRate;
import dev.belay.model.PairAddress;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.replication.StreamDescription;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Uses QEMU's live migration to copy a running guest's memory to another server. All methods block.
 */
public final class MemoryCopy {
    private static final int MIN_DOWNTIME_MILLIS = 20;

    private static final int MAX_DOWNTIME_MILLIS = 2_000;
    private static final double DOWNTIME_GROWTH_FACTOR = 1.25;

    private static final Set<String> TERMINAL_STATUSES =
            Set.of("failed", "cancelled", "completed", "none");

    private final PairQmp qmp;
    private final String uri;
    private final String extraMigrationCapability;
    private final boolean omitsDescription;
    private long bandwidthLimit;

    public MemoryCopy(PairQmp qmp, PairAddress peerAddress, String extraMigrationCapability) {
        this(
                qmp,
                PairQemuArguments.migrationUri(peerAddress.host(), peerAddress.migrationPort()),
                extraMigrationCapability,
                false);
    }

    public MemoryCopy(
            PairQmp qmp, String uri, String extraMigrationCapability, boolean omitsDescription) {
        this.qmp = qmp;
        this.uri = uri;
        this.extraMigrationCapability = extraMigrationCapability;
        this.omitsDescription = omitsDescription;
    }

    /**
     * Copies memory until QEMU pauses the guest for the switchover.
     *
     * @param parameters additional migration parameters
     * @param checkAborted throws to abort the copy
     */
    public void copyUntilSwitchover(
            ObjectNode parameters, SyncProgressTracker progress, Runnable checkAborted) {
        var throttle = progress.throttle();
        throttle.beginCopy();
        bandwidthLimit = throttle.limit();
        qmp.setMigrationCapabilities(
                true, "return-path", "pause-before-switchover", extraMigrationCapability);
        qmp.run(
                "migrate-set-parameters",
                parameters
                        .put("max-bandwidth", bandwidthLimit)
                        .put("downtime-limit", downtimeLimitMillis(0)));
        var migrate = new Command("migrate", QmpClient.arguments().put("uri", uri));
        qmp.runAll(
                omitsDescription
                        ? Stream.of(StreamDescription.omit(), migrate, StreamDescription.restore())
                        : Stream.of(migrate));
        var passCount = 1;
        while (true) {
            checkAborted.run();
            var migration = qmp.run("query-migrate");
            var status = migration.path("status").asText();
            if (status.equals("pre-switchover")) {
                // The guest is paused now, and the limit must not apply to checkpoints either.
                setBandwidthLimit(SyncRate.UNLIMITED);
                progress.reportPercent(100);
                return;
            }
            throwIfEnded(status, migration);
            var ram = migration.path("ram");
            progress.reportPercent(
                    SyncProgressTracker.percent(
                            ram.path("total").asLong() - ram.path("remaining").asLong(),
                            ram.path("total").asLong()));
            // All-zero pages ("duplicate") count as progress, although their contents are not sent.
            progress.recordProgress(
                    ram.path("normal-bytes").asLong()
                            + ram.path("duplicate").asLong() * ram.path("page-size").asLong(),
                    ram.path("remaining").asLong());
            var reportedPassCount = ram.path("dirty-sync-count").asInt();
            if (reportedPassCount > passCount) {
                passCount = reportedPassCount;
                qmp.run(
                        "migrate-set-parameters",
                        QmpClient.arguments()
                                .put("downtime-limit", downtimeLimitMillis(passCount)));
            }
            throttle.recordProgress(ram.path("transferred").asLong());
            setBandwidthLimit(throttle.limitForMemoryPass(passCount));
            Await.sleepMillis(4);
        }
    }

    private void setBandwidthLimit(long limit) {
        if (limit != bandwidthLimit) {
            qmp.run("migrate-set-parameters", QmpClient.arguments().put("max-bandwidth", limit));
            bandwidthLimit = limit;
        }
    }

    /**
     * Returns the longest allowed switchover pause. The limit grows with each pass over the guest's
     * memory, so that the copy finishes even for a write-heavy guest.
     */
    static int downtimeLimitMillis(int passCount) {
        return (int)
                Math.min(
                        MAX_DOWNTIME_MILLIS,
                        MIN_DOWNTIME_MILLIS * Math.pow(DOWNTIME_GROWTH_FACTOR, passCount));
    }

    /**
     * Performs the switchover and waits for the expected migration status.
     *
     * @return false on timeout
     */
    public boolean completeSwitchover(
            String expectedStatus, Duration timeout, Runnable checkAborted) {
        qmp.run("migrate-continue", QmpClient.arguments().put("state", "pre-switchover"));
        return Await.until(
                timeout,
                () -> {
                    checkAborted.run();
                    var migration = qmp.run("query-migrate");
                    var status = migration.path("status").asText();
                    if (!status.equals(expectedStatus)) {
                        throwIfEnded(status, migration);
                    }
                    return status.equals(expectedStatus);
                });
    }

    private static void throwIfEnded(String status, JsonNode migration) {
        if (TERMINAL_STATUSES.contains(status)) {
            throw new HypervisorException(
                    "the memory copy ended with status '"
                            + status
                            + "': "
                            + migration.path("error-desc").asText("no reason given"),
                    true);
        }
    }
}
