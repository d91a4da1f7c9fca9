package dev.belay.node;

import dev.belay.config.NodeSettings;
import dev.belay.decision.server.ServerInput;
import dev.belay.health.BmcSensor;
import dev.belay.health.BondSensor;
import dev.belay.health.DriveSensor;
import dev.belay.health.MemorySensor;
import dev.belay.health.PressureSensor;
import dev.belay.health.RaidSensor;
import dev.belay.health.TemperatureSensor;
import dev.belay.health.ZfsSensor;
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
        var directories = List.of(settings.dataDir(), settings.disksDir());
        return List.of(
                new UplinkSensor(uplinks),
                new DiskSensor(settings.disksDir()),
                slowPeers.diskSensor(),
                slowPeers.linkSensor(),
                new MemorySensor(FILE_SYSTEM_ROOT),
                new TemperatureSensor(FILE_SYSTEM_ROOT),
                new DriveSensor(command -> Tool.run(SMART_TIMEOUT, command).output()),
                new PressureSensor(FILE_SYSTEM_ROOT),
                new RaidSensor(FILE_SYSTEM_ROOT, directories),
                new ZfsSensor(FILE_SYSTEM_ROOT, directories),
                new BondSensor(FILE_SYSTEM_ROOT),
                BmcSensor.of(settings.bmc()));
    }

    /** Removes the components that the last release cannot read. */
    static ServerInput withSupportedKinds(ServerInput input, boolean supportsRedundancy) {
        return !supportsRedundancy
                        && input
                                instanceof
                                ServerInput.ComponentsReported(var incarnation, var components)
                ? new ServerInput.ComponentsReported(
                        incarnation,
                        components.stream()
                                .filter(component -> !component.kind().describesRedundancy())
                                .toList())
                : input;
    }
}
