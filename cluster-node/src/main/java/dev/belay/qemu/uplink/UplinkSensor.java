package dev.belay.qemu.uplink;

import dev.belay.decision.Component;
import dev.belay.server.Sensor;
import dev.belay.server.Uplinks;
import java.time.Duration;
import java.util.List;

/**
 * Reports the health of each bridge's uplink, the NIC that connects the bridge to the client
 * network.
 */
public record UplinkSensor(Uplinks uplinks) implements Sensor {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    @Override
    public String name() {
        return "uplinks";
    }

    @Override
    public Duration pollInterval() {
        return POLL_INTERVAL;
    }

    @Override
    public boolean notifyOnChange(Runnable listener) {
        uplinks.addChangeListener(listener);
        return true;
    }

    @Override
    public List<Component> poll() {
        return uplinks.bridges().stream()
                .sorted()
                .map(uplinks::inspect)
                .map(uplink ->
                        new Component(
                                Component.Kind.UPLINK,
                                uplink.bridge(),
                                uplink.health(),
                                uplink.reason()))
                .toList();
    }
}
