package dev.belay.node;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.liveness.LinkExerciser;
import dev.belay.config.NodeSettings;
import dev.belay.decision.Component;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.ServerName;
import dev.belay.qemu.disk.DiskSpeedSensor;
import dev.belay.qemu.network.LinkSpeedSensor;
import dev.belay.server.Sensor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** Sets up the measurements by which the cluster drops a VM's slow peer (safety rule 37). */
final class SlowPeerDetection {
    /** The first polls report only problems, so that a node restart cannot clear one early. */
    private static final int POLLS_BEFORE_TRUST = 30;

    private final NodeDirectory nodes;
    private final Supplier<ClusterView> view;
    private final boolean isEnabled;
    private final DiskSpeedSensor disk;
    private final LinkExerciser exerciser;

    SlowPeerDetection(NodeSettings settings, Supplier<ClusterView> view) {
        this.nodes = settings.nodeDirectory();
        this.view = view;
        this.isEnabled = settings.isEnabled("mirror.drop-slow");
        this.disk =
                new DiskSpeedSensor(
                        settings.disksDir(),
                        () -> !recorded(Component.Kind.DISK_SPEED::equals).isEmpty());
        this.exerciser = new LinkExerciser(settings.livenessPorts().node());
    }

    Sensor diskSensor() {
        return whenEnabled(disk, Component.Kind.DISK_SPEED::equals, disk::poll);
    }

    Sensor linkSensor() {
        var links = new LinkSpeedSensor(nodes);
        return whenEnabled(
                links,
                Component.Kind::describesLink,
                () -> {
                    exerciseSlowLinks();
                    return links.poll();
                });
    }

    /**
     * Returns false for a delay that the local disk may have caused. This is checked locally: if
     * this disk and the peer's slow down together, the cluster log may at first show only the
     * peer's as slow.
     */
    boolean shouldForward(VmInput input) {
        return !(input instanceof VmInput.GuestDelayed) || (isEnabled && disk.isFast());
    }

    /**
     * Returns this server's components in the cluster log, which lists a speed only if it is slow.
     */
    private List<Component> recorded(Predicate<Component.Kind> kinds) {
        return view.get().server(nodes.self()).stream()
                .flatMap(server -> server.components().stream())
                .filter(component -> kinds.test(component.kind()))
                .toList();
    }

    private void exerciseSlowLinks() {
        recorded(Component.Kind::describesLink).stream()
                .flatMap(link -> nodes.node(new ServerName(link.name())).stream())
                .forEach(peer -> exerciser.exercise(peer.address()));
    }

    private Sensor whenEnabled(
            Sensor sensor, Predicate<Component.Kind> kinds, Supplier<List<Component>> readings) {
        return new Sensor() {
            private long polls;

            @Override
            public String name() {
                return sensor.name();
            }

            @Override
            public Duration pollInterval() {
                return sensor.pollInterval();
            }

            @Override
            public List<Component> poll() {
                var result = new ArrayList<Component>();
                if (isEnabled) {
                    result.addAll(readings.get());
                }
                if (++polls <= POLLS_BEFORE_TRUST) {
                    return result.stream().filter(Component::isUnhealthy).toList();
                }
                // Clear what is no longer measured, such as the link to a removed server.
                for (var old : recorded(kinds)) {
                    if (result.stream().noneMatch(old::isSameComponent)) {
                        result.add(
                                new Component(
                                        old.kind(), old.name(), Component.Health.HEALTHY, ""));
                    }
                }
                return List.copyOf(result);
            }
        };
    }
}
