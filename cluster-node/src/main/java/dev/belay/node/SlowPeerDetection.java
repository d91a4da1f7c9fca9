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
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import java.util.function.Supplier;

/** Sets up the measurements by which the cluster drops a VM's slow peer (safety rule 37). */
final class SlowPeerDetection {
    /** Older nodes cannot read the reports. */
    private static final int MIN_CLUSTER_VERSION = 4;

    private final NodeDirectory nodes;
    private final Supplier<ClusterView> view;
    private final BooleanSupplier isEnabled;
    private final DiskSpeedSensor disk;
    private final LinkExerciser exerciser;

    SlowPeerDetection(NodeSettings settings, Supplier<ClusterView> view, IntSupplier clusterVersion) {
        boolean isWanted = settings.isEnabled("mirror.drop-slow");
        this.nodes = settings.nodeDirectory();
        this.view = view;
        this.isEnabled = () -> isWanted && clusterVersion.getAsInt() >= MIN_CLUSTER_VERSION;
        this.disk = new DiskSpeedSensor(settings.disksDir(), this::isDiskRecordedAsSlow);
        this.exerciser = new LinkExerciser(settings.livenessPorts().node());
    }

    Sensor diskSensor() {
        return whenEnabled(disk, disk::poll);
    }

    Sensor linkSensor() {
        var links = new LinkSpeedSensor(nodes);
        return whenEnabled(
                links,
                () -> {
                    exerciseSlowLinks();
                    return links.poll();
                });
    }

    /**
     * Returns false for a delay that the local disk may have caused. The cluster log cannot decide
     * that: if both disks slow down together, one of them is reported first.
     */
    boolean shouldForward(VmInput input) {
        return !(input instanceof VmInput.GuestDelayed) || (isEnabled.getAsBoolean() && disk.isFast());
    }

    private boolean isDiskRecordedAsSlow() {
        return view.get()
                .server(nodes.self())
                .flatMap(server -> server.worstUnhealthyComponent(Component.Kind.DISK_SPEED))
                .isPresent();
    }

    private void exerciseSlowLinks() {
        view.get().server(nodes.self()).stream()
                .flatMap(server -> server.components().stream())
                .filter(component -> component.kind().describesLink())
                .flatMap(link -> nodes.node(new ServerName(link.name())).stream())
                .forEach(peer -> exerciser.exercise(peer.address()));
    }

    private Sensor whenEnabled(Sensor sensor, Supplier<List<Component>> readings) {
        return new Sensor() {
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
                return isEnabled.getAsBoolean() ? readings.get() : List.of();
            }
        };
    }
}
