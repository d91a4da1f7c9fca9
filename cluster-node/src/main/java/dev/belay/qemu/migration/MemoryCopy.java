package dev.belay.qemu.migration;

import dev.belay.decision.replica.SyncRate;
import dev.belay.model.PairAddress;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.replication.StreamDescription;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.replica.BusyGuestException;
import dev.belay.replica.HypervisorException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Uses QEMU's live migration to copy a running guest's memory to another server. A guest that
 * writes too fast is slowed down, and if that is not enough, the copy is declined. All methods
 * block.
 */
public final class MemoryCopy {
    private static final Logger log = LoggerFactory.getLogger(MemoryCopy.class);
    private static final Set<String> TERMINAL_STATUSES =
            Set.of("failed", "cancelled", "completed", "none");

    /** A copy that ends sooner is not delayed by a measurement. */
    private static final Duration FIRST_MEASUREMENT = Duration.ofMillis(500);

    private static final Duration MAX_MEASUREMENT_INTERVAL = Duration.ofSeconds(30);

    /** The receiver walks through all of the guest's memory before it answers. */
    private static final int MIB_PER_SECOND_OF_SWITCHOVER = 4096;

    private final PairQmp qmp;
    private final GuestMemory memory;
    private final String uri;
    private final boolean isLockstep;
    private final long deltaCacheBytes;
    private final int maxThrottle;
    private final Duration switchoverTimeout;
    private final Map<String, Long> parametersInEffect = new HashMap<>();
    private TimeMark nextMeasurement = TimeMark.now();
    private boolean isMeasuring;
    private long earlierDeltaCount;

    private MemoryCopy(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            String uri,
            boolean isLockstep,
            long deltaCacheBytes) {
        this.qmp = qmp;
        this.memory = new GuestMemory(replica, qmp);
        this.uri = uri;
        this.isLockstep = isLockstep;
        this.deltaCacheBytes = deltaCacheBytes;
        this.maxThrottle = settings.pairs().maxThrottlePercent();
        this.switchoverTimeout =
                settings.pairs()
                        .finalPauseTimeout()
                        .plusSeconds(replica.spec().memoryMiB() / MIB_PER_SECOND_OF_SWITCHOVER);
    }

    static MemoryCopy forMigration(
            QemuSettings settings, Replica replica, PairQmp qmp, PairAddress target) {
        return new MemoryCopy(
                settings,
                replica,
                qmp,
                PairQemuArguments.migrationUri(target.host(), target.migrationPort()),
                false,
                0);
    }

    /** Checkpoints send whole pages if {@code deltaCacheBytes} is 0. */
    public static MemoryCopy forLockstep(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            Path relaySocket,
            long deltaCacheBytes) {
        return new MemoryCopy(settings, replica, qmp, "unix:" + relaySocket, true, deltaCacheBytes);
    }

    /**
     * Copies memory until QEMU pauses the guest for the switchover.
     *
     * @param parameters additional migration parameters
     * @param checkAborted throws to abort the copy
     * @throws BusyGuestException if the copy cannot keep up with the guest
     */
    public void copyUntilSwitchover(
            ObjectNode parameters, SyncProgressTracker progress, Runnable checkAborted) {
        var syncThrottle = progress.throttle();
        syncThrottle.beginCopy();
        var convergence = new CopyConvergence(memory.usedBytes(), maxThrottle);
        start(parameters, syncThrottle.limit());
        var began = TimeMark.now();
        while (true) {
            checkAborted.run();
            var migration = qmp.run("query-migrate");
            var status = migration.path("status").asString("");
            var sample = toSample(migration, began.elapsed());
            if (status.equals("pre-switchover")) {
                if (isLockstep) {
                    // Neither limit must apply to checkpoints. A migration's last pass ignores
                    // both.
                    setParameters(
                            Map.of(
                                    "max-bandwidth",
                                    SyncRate.UNLIMITED,
                                    "cpu-throttle-initial",
                                    1L,
                                    "max-cpu-throttle",
                                    1L));
                }
                progress.reportThrottle(0);
                progress.reportPercent(100);
                log.info(
                        "{} sent {} MiB of memory in {} passes, throttled by {}%",
                        memory.replica().replicaId(),
                        sample.sentBytes() / QemuImg.MIB,
                        sample.pass(),
                        sample.throttle());
                return;
            }
            throwIfEnded(status, migration);
            convergence.record(sample);
            measureWriteRate(convergence, sample);
            if (convergence.isHopeless()) {
                throw new BusyGuestException(describeDecline(convergence.forecast().orElseThrow()));
            }
            reportProgress(convergence, sample, progress);
            syncThrottle.recordProgress(sample.sentBytes());
            adjust(convergence, sample.pass(), syncThrottle.limitForMemoryPass(sample.pass()));
            Await.sleepMillis(4);
        }
    }

    private void reportProgress(
            CopyConvergence convergence,
            CopyConvergence.Sample sample,
            SyncProgressTracker progress) {
        progress.reportThrottle(sample.throttle());
        var remaining = convergence.remainingBytes();
        if (remaining.isEmpty()) {
            progress.recordFallingBehind(sample.sentBytes(), sample.pageBytes());
            return;
        }
        // A percentage is never taken back, so the worst is assumed until both rates are known.
        int passes =
                convergence.forecast().isPresent() && !isMeasuring
                        ? 1
                        : CopyConvergence.EXPECTED_VOLUME;
        progress.reportPercent(
                SyncProgressTracker.percent(
                        sample.pageBytes(), passes * (sample.pageBytes() + remaining.getAsLong())));
        progress.recordProgress(sample.sentBytes(), sample.pageBytes(), remaining.getAsLong());
    }

    private void start(ObjectNode parameters, long bandwidthLimit) {
        qmp.setMigrationCapabilities(
                true,
                Stream.of(
                                Optional.of("return-path"),
                                Optional.of("pause-before-switchover"),
                                Optional.of("x-colo").filter(_ -> isLockstep),
                                Optional.of("auto-converge").filter(_ -> maxThrottle > 0),
                                Optional.of("xbzrle").filter(_ -> deltaCacheBytes > 0))
                        .flatMap(Optional::stream)
                        .toArray(String[]::new));
        if (deltaCacheBytes > 0) {
            // The preloaded library doubles this at the switchover.
            parameters.put("xbzrle-cache-size", deltaCacheBytes / 2);
        }
        if (memory.replica().spec().adopted().isEmpty()) {
            parameters.put("avail-switchover-bandwidth", 0);
        }
        parametersInEffect.putAll(
                Map.of(
                        "max-bandwidth",
                        bandwidthLimit,
                        "downtime-limit",
                        (long) CopyForecast.pauseLimitMillis(0),
                        "cpu-throttle-initial",
                        (long) Math.clamp(maxThrottle, 1, 50),
                        "max-cpu-throttle",
                        (long) Math.max(1, maxThrottle)));
        parametersInEffect.forEach(parameters::put);
        qmp.run("migrate-set-parameters", parameters);
        var migrate = new Command("migrate", QmpClient.arguments().put("uri", uri));
        qmp.runAll(
                isLockstep
                        ? Stream.of(StreamDescription.omit(), migrate, StreamDescription.restore())
                        : Stream.of(migrate));
        nextMeasurement = TimeMark.after(FIRST_MEASUREMENT);
    }

    private CopyConvergence.Sample toSample(JsonNode migration, Duration time) {
        var ram = migration.path("ram");
        int pass = Math.max(1, ram.path("dirty-sync-count").asInt(0));
        long deltaCount = migration.path("xbzrle-cache").path("pages").asLong(0);
        if (pass == 1) {
            // The first pass sends no deltas, and QEMU still counts those of earlier copies.
            earlierDeltaCount = deltaCount;
        }
        return new CopyConvergence.Sample(
                time,
                pass,
                ram.path("normal-bytes").asLong(0)
                        + (deltaCount - earlierDeltaCount) * ram.path("page-size").asLong(0),
                ram.path("transferred").asLong(0),
                ram.path("remaining").asLong(0),
                migration.path("cpu-throttle-percentage").asInt(0));
    }

    private void measureWriteRate(CopyConvergence convergence, CopyConvergence.Sample sample) {
        if (isMeasuring) {
            memory.writeRate()
                    .ifPresent(rate -> {
                        isMeasuring = false;
                        convergence.onWriteRateMeasured(rate);
                    });
        } else if (nextMeasurement.hasPassed() && sample.throttle() == 0) {
            memory.beginMeasuring();
            isMeasuring = true;
            // One sample may catch the guest in a lull, so a young copy takes several.
            nextMeasurement =
                    TimeMark.after(
                            Collections.min(
                                    List.of(
                                            sample.time().plus(GuestMemory.SAMPLE_TIME),
                                            MAX_MEASUREMENT_INTERVAL)));
        }
    }

    private void adjust(CopyConvergence convergence, int pass, long bandwidthLimit) {
        var parameters = new HashMap<String, Long>();
        parameters.put("max-bandwidth", bandwidthLimit);
        parameters.put("downtime-limit", (long) CopyForecast.pauseLimitMillis(pass > 1 ? pass : 0));
        convergence
                .forecast()
                .ifPresent(forecast -> {
                    parameters.put("cpu-throttle-initial", (long) Math.max(1, forecast.throttle()));
                    parameters.put(
                            "cpu-throttle-increment", (long) convergence.throttleIncrement());
                    if (deltaCacheBytes > 0) {
                        // QEMU would take the small volume of deltas for the link's speed.
                        parameters.put("avail-switchover-bandwidth", (long) forecast.linkRate());
                    }
                });
        setParameters(parameters);
    }

    private void setParameters(Map<String, Long> parameters) {
        var changed = QmpClient.arguments();
        parameters.forEach((name, value) -> {
            if (!value.equals(parametersInEffect.put(name, value))) {
                changed.put(name, value);
            }
        });
        if (!changed.isEmpty()) {
            qmp.run("migrate-set-parameters", changed);
        }
    }

    private String describeDecline(CopyForecast forecast) {
        return "the memory copy could not keep up%s: %s"
                .formatted(
                        maxThrottle > 0
                                ? ", even with the guest slowed down by %d%%".formatted(maxThrottle)
                                : "",
                        forecast.describePastRates());
    }

    /** Performs the switchover, which may take long only while data is being sent. */
    public void completeSwitchover(String expectedStatus, Runnable checkAborted) {
        qmp.run("migrate-continue", QmpClient.arguments().put("state", "pre-switchover"));
        var deadline = TimeMark.after(switchoverTimeout);
        long sentBytes = 0;
        while (true) {
            checkAborted.run();
            var migration = qmp.run("query-migrate");
            var status = migration.path("status").asString("");
            if (!status.equals(expectedStatus)) {
                throwIfEnded(status, migration);
            } else if (!isLockstep || qmp.runState().equals("running")) {
                return;
            }
            long transferred = migration.path("ram").path("transferred").asLong(0);
            if (transferred > sentBytes) {
                sentBytes = transferred;
                deadline = TimeMark.after(switchoverTimeout);
            } else if (deadline.hasPassed()) {
                throw new HypervisorException(
                        "the end of the memory copy made no progress for %d s; QEMU reports '%s' and '%s'"
                                .formatted(switchoverTimeout.toSeconds(), status, qmp.runState()),
                        true);
            }
            Await.sleepMillis(Await.POLL_MILLIS);
        }
    }

    private static void throwIfEnded(String status, JsonNode migration) {
        if (TERMINAL_STATUSES.contains(status)) {
            throw new HypervisorException(
                    "the memory copy ended with status '"
                            + status
                            + "': "
                            + migration.path("error-desc").asString("no reason given"),
                    true);
        }
    }
}
