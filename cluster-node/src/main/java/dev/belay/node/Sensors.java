package dev.belay.node;

import dev.belay.config.NodeSettings;
import dev.belay.health.DriveSensor;
import dev.belay.health.MemorySensor;
import dev.belay.health.PressureSensor;
import dev.belay.health.TemperatureSensor;
import dev.belay.os.Tool;
import dev.belay.qemu.disk.DiskSensor;
import dev.belay.qemu.uplink.UplinkSensor;
import dev.belay.server.Sensor;
import dev.belay.server.Uplinks;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Creates the health sensors of a server, one for each kind of component. */
final class Sensors {
    private static final Path FILE_SYSTEM_ROOT = Path.of("/");

    /** The timeout is long because a failing drive can be slow to answer S.M.A.R.T. queries. */
    private static final Duration SMART_TIMEOUT = Duration.ofSeconds(30);

    private Sensors() {}

    static List<Sensor> of(NodeSettings settings, Uplinks uplinks, SlowPeerDetection slowPeers) {
        return List.of(
                new UplinkSensor(uplinks),
                new DiskSensor(settings.disksDir()),
                slowPeers.diskSensor(),
                slowPeers.linkSensor(),
                new MemorySensor(FILE_SYSTEM_ROOT),
                new TemperatureSensor(FILE_SYSTEM_ROOT),
                new DriveSensor(command -> Tool.run(SMART_TIMEOUT, command).output()),
                new PressureSensor(FILE_SYSTEM_ROOT));
    }
}
