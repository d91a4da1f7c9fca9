package dev.belay.qemu.disk;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.server.DiskSpeedHistory;
import dev.belay.os.TimeMark;
import dev.belay.server.Sensor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Times test writes to the storage of the VM disks. {@link DiskSensor} reports errors and hangs.
 */
public final class DiskSpeedSensor implements Sensor {
    private static final Logger log = LoggerFactory.getLogger(DiskSpeedSensor.class);

    /** An idle disk with a rate limit completes the first write at once. */
    private static final int WRITES_WHEN_IN_DOUBT = 4;

    private static final Duration POLL_TIME_LIMIT =
            DiskSpeedHistory.SLOW_WRITE.multipliedBy(WRITES_WHEN_IN_DOUBT);

    private final Path disksDir;
    private final BooleanSupplier isRecordedAsSlow;
    private Optional<DiskActivity> lastActivity = Optional.empty();
    private volatile TimeMark lastSampleAt = TimeMark.now();
    private volatile DiskSpeedHistory history = DiskSpeedHistory.EMPTY;

    public DiskSpeedSensor(Path disksDir, BooleanSupplier isRecordedAsSlow) {
        this.isRecordedAsSlow = isRecordedAsSlow;
        this.disksDir = disksDir;
    }

    @Override
    public String name() {
        return "disk-speed";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(1);
    }

    /** Returns whether the disk has just completed its test writes quickly. Thread-safe. */
    public boolean isFast() {
        return history.isFast() && !lastSampleAt.isOlderThan(pollInterval().multipliedBy(2));
    }

    @Override
    public List<Component> poll() {
        var write = Duration.ZERO;
        try {
            // The first poll does not write, so that a slow disk cannot delay the first report.
            if (lastActivity.isPresent()) {
                write = timeWrite();
            }
            var activity = DiskActivity.of(disksDir);
            if (lastActivity.isPresent()) {
                long requests = activity.requests() - lastActivity.get().requests();
                long bytes = activity.bytes() - lastActivity.get().bytes();
                log.trace(
                        "test write: {} ms; {} requests, {} bytes",
                        write.toMillis(),
                        requests,
                        bytes);
                history = history.with(lastSampleAt.elapsed(), write, requests, bytes);
            }
            lastActivity = Optional.of(activity);
        } catch (IOException _) {
            history = DiskSpeedHistory.EMPTY;
        }
        lastSampleAt = TimeMark.now();
        var health = history.health();
        var reason =
                health == Health.DEGRADED ? "a write took %d ms".formatted(write.toMillis()) : "";
        return List.of(new Component(Kind.DISK_SPEED, disksDir.toString(), health, reason));
    }

    private Duration timeWrite() throws IOException {
        int maxWrites =
                history.isFast() && !isRecordedAsSlow.getAsBoolean() ? 1 : WRITES_WHEN_IN_DOUBT;
        var start = TimeMark.now();
        int writes = 0;
        do {
            DiskStallDetector.overwrite(disksDir.resolve(DiskStallDetector.PROBE_FILE));
            writes++;
        } while (writes < maxWrites && !start.isOlderThan(POLL_TIME_LIMIT));
        return start.elapsed().dividedBy(writes);
    }
}
