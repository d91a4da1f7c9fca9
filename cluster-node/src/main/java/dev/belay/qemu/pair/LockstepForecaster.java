package dev.belay.qemu.pair;

import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.os.Await;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.lockstep.PageDeltas;
import dev.belay.qemu.migration.CopyForecast;
import dev.belay.qemu.migration.GuestMemory;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.LockstepForecast;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Predicts the entry into lockstep, and the stalls afterward.
 *
 * @param deltaObstacle why checkpoints would send whole pages
 */
public record LockstepForecaster(
        LockstepForecast.Request request,
        long usedBytes,
        CopyForecast copy,
        Duration interval,
        Optional<String> deltaObstacle) {
    /** Starting the second QEMU and the relay, and committing each step. */
    private static final double SETUP_SECONDS = 2;

    /** What a reply waits for the checkpoint of an idle guest. */
    private static final long IDLE_STALL_MILLIS = 50;

    /** One thread sends the memory, whatever the link could carry. */
    private static final long MAX_COPY_RATE = 1_000_000_000;

    /** Blocks for about a second. */
    public static LockstepForecaster measure(
            PairSettings settings,
            Replica replica,
            LinkMeter meter,
            LockstepForecast.Request request)
            throws IOException {
        var memory = new GuestMemory(replica, new PairQmp(replica.replicaId(), replica::qmp));
        memory.beginMeasuring();
        long linkRate =
                meter.sustainedBandwidth(request.address())
                        .orElseThrow(() -> new IOException(request.server() + " does not respond"));
        var writeRate = memory.writeRate();
        while (writeRate.isEmpty() && Await.sleepMillis(Await.POLL_MILLIS)) {
            writeRate = memory.writeRate();
        }
        return new LockstepForecaster(
                request,
                memory.usedBytes(),
                new CopyForecast(
                        writeRate.orElseThrow(),
                        Math.min(linkRate, MAX_COPY_RATE),
                        settings.maxThrottlePercent()),
                settings.checkpointInterval(replica.spec()),
                PageDeltas.obstacle(replica));
    }

    public LockstepForecast forecast() {
        return new LockstepForecast(
                request.server(),
                usedBytes,
                (long) copy.writeRate(),
                (long) copy.linkRate(),
                entrySeconds(),
                throttlePercent(),
                stallMillis(),
                speedPercent(),
                summary());
    }

    private Optional<Long> entrySeconds() {
        return copy.bytesAfter(1, usedBytes).stream()
                .mapToObj(resent ->
                        Math.round(
                                SETUP_SECONDS
                                        + (request.diskBytes() + usedBytes + resent)
                                                / copy.linkRate()))
                .findFirst();
    }

    private int throttlePercent() {
        return copy.needsThrottle() ? copy.throttle() : 0;
    }

    /**
     * A reply may wait for two checkpoints, and the relay paces a guest whose wait would exceed the
     * interval.
     */
    private long stallMillis() {
        double share = Math.min(1, 2 * copy.writeRate() / copy.linkRate());
        return Math.ceilDiv(IDLE_STALL_MILLIS + (long) (share * interval.toMillis()), 10) * 10;
    }

    /** A paced guest does not run while its checkpoint is sent. */
    private int speedPercent() {
        return copy.writeRate() < copy.linkRate()
                ? 100
                : (int) Math.max(1, 100 * copy.linkRate() / (copy.linkRate() + copy.writeRate()));
    }

    private String summary() {
        return "At present, %s to server %s. %s"
                .formatted(
                        copy.describeRates(),
                        request.server(),
                        entrySeconds()
                                .map(seconds ->
                                        describeEntry(seconds) + describeStalls() + describeSpeed())
                                .orElse(
                                        "The memory copy will probably not keep up, and be declined."));
    }

    private String describeEntry(long seconds) {
        return "Entering lockstep takes %s %s%s."
                .formatted(
                        request.diskBytes() > 0 ? "at most" : "about",
                        formatTime(seconds),
                        throttlePercent() > 0
                                ? ", and may slow the guest down by %d%% near the end"
                                        .formatted(throttlePercent())
                                : "");
    }

    private String describeStalls() {
        return " In lockstep, expect clients to stall for up to %d ms, or longer in a sudden burst of writes."
                .formatted(stallMillis());
    }

    private String describeSpeed() {
        return speedPercent() == 100
                ? ""
                : deltaObstacle
                        .map(obstacle ->
                                " The guest will run at about %d%% of its speed. It sends whole pages, because %s."
                                        .formatted(speedPercent(), obstacle))
                        .orElse(
                                " If the guest rewrites whole pages, it will run at about %d%% of its speed."
                                        .formatted(speedPercent()));
    }

    private static String formatTime(long seconds) {
        if (seconds < 120) {
            return seconds + " s";
        }
        return seconds < 7200
                ? Math.ceilDiv(seconds, 60) + " minutes"
                : Math.ceilDiv(seconds, 3600) + " hours";
    }
}
