package dev.belay.lab;

import dev.belay.lab.ComponentFault.Component;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Breaks and repairs the disks and network links of the nodes in a {@link Lab}. Each node's active
 * faults are recorded in its {@link FaultMarkers}.
 */
final class ComponentFaultInjector {
    private static final int CONGESTED_MBPS = 50;
    private static final int DISTANT_MBPS = 1000;
    private static final Duration DISTANT_ONE_WAY_DELAY = Duration.ofMillis(250);

    private final LabHandle lab;
    private final LabDisks disks;

    ComponentFaultInjector(LabHandle lab) {
        this.lab = lab;
        this.disks = lab.disks();
    }

    /** Injects a fault, and returns the time just before it took effect. */
    Instant injectFault(String node, ComponentFault fault) {
        lab.requirePoweredOn(node);
        var markers = lab.faultMarkers(node);
        synchronized (markers.lockFor(fault.component())) {
            return markAndInject(node, fault, markers);
        }
    }

    private Instant markAndInject(String node, ComponentFault fault, FaultMarkers markers) {
        markers.faultOf(fault.component())
                .ifPresent(existing -> {
                    throw new LabException(
                            "the %1$s on %2$s is already broken (%3$s); run `belay lab repair %2$s %1$s` first"
                                    .formatted(fault.component().label(), node, existing.mode()));
                });
        if (fault.component() == Component.DISK) {
            disks.requireDisk(node);
        }
        markers.add(fault);
        var injectedAt = Instant.now();
        try {
            inject(node, fault);
        } catch (LabException e) {
            // Roll back, because the caller will not repair a fault whose injection failed.
            repair(node, List.of(fault.component()));
            throw e;
        }
        return injectedAt;
    }

    private void inject(String node, ComponentFault fault) {
        switch (fault) {
            case DISK_ERROR -> disks.shutDownFileSystem(node);
            case DISK_HANG -> {
                disks.freeze(node);
                blockReads(node);
            }
            case DISK_FULL -> disks.fill(node);
            case DISK_READ_ONLY -> disks.makeReadOnly(node);
            case DISK_SLOW -> new DiskThrottle(lab, node).apply(DiskThrottle.Limit.SLOW_WRITES);
            case LINK_LOSSY -> network().addPacketLoss(lab.state().node(node));
            case LINK_CONGESTED -> {
                new SlowLink(lab, node).insert(Duration.ZERO, CONGESTED_MBPS);
                network().forceCubic(true);
            }
            case LINK_DISTANT ->
                    new SlowLink(lab, node).insert(DISTANT_ONE_WAY_DELAY, DISTANT_MBPS);
            case UPLINK_CARRIER -> network().takeUplinkDown(lab.state().node(node));
            case UPLINK_SILENT -> network().blackholeUplink(lab.state().node(node));
        }
    }

    private void blockReads(String node) {
        if (DiskThrottle.isAvailable()) {
            new DiskThrottle(lab, node).apply(DiskThrottle.Limit.BLOCKED_READS);
        }
    }

    /** Repairs the given components, and returns the faults that they had. */
    List<ComponentFault> repair(String node, List<Component> components) {
        var markers = lab.faultMarkers(lab.state().node(node).name());
        var repaired = new ArrayList<ComponentFault>();
        for (var component : components) {
            synchronized (markers.lockFor(component)) {
                var fault = markers.faultOf(component);
                if (fault.isPresent()) {
                    clear(node, fault.get());
                    markers.remove(component);
                    repaired.add(fault.get());
                }
            }
        }
        return List.copyOf(repaired);
    }

    private void clear(String node, ComponentFault fault) {
        switch (fault) {
            case DISK_ERROR, DISK_READ_ONLY -> disks.drive(node).repair();
            case DISK_HANG -> {
                var throttle = new DiskThrottle(lab, node);
                // A process that waits for the frozen disk may not leave its control group.
                try {
                    throttle.liftLimits();
                } finally {
                    disks.thaw(node);
                }
                throttle.remove();
            }
            case DISK_FULL -> disks.removeFiller(node);
            case DISK_SLOW -> new DiskThrottle(lab, node).remove();
            case LINK_LOSSY -> network().removePacketLoss(lab.state().node(node));
            case LINK_CONGESTED -> {
                new SlowLink(lab, node).remove();
                network().forceCubic(isAnotherLinkCongested(node));
            }
            case LINK_DISTANT -> new SlowLink(lab, node).remove();
            case UPLINK_CARRIER, UPLINK_SILENT -> network().repairUplink(lab.state().node(node));
        }
    }

    private LabNetwork network() {
        return new LabNetwork(lab.state());
    }

    private boolean hasFault(String node, ComponentFault fault) {
        return lab.faultMarkers(node).activeFaults().contains(fault);
    }

    private boolean isAnotherLinkCongested(String node) {
        return lab.nodes().stream()
                .filter(other -> !other.equals(node))
                .anyMatch(other -> hasFault(other, ComponentFault.LINK_CONGESTED));
    }

    /**
     * Suspends the faults that must not outlast a node's processes. Processes that are blocked on a
     * disk cannot exit, and a relay loses its interface.
     */
    void suspendForPowerCut(String node) {
        for (var fault : lab.faultMarkers(node).activeFaults()) {
            switch (fault) {
                case DISK_HANG, DISK_SLOW, LINK_CONGESTED, LINK_DISTANT -> clear(node, fault);
                default -> {}
            }
        }
    }

    /**
     * Simulates a power cut of the node's disk. Does nothing for a failed or read-only disk,
     * because the simulation would remount the disk and so clear its fault.
     */
    void dropUnflushedWrites(String node) {
        var markers = lab.faultMarkers(node);
        synchronized (markers.lockFor(Component.DISK)) {
            if (Files.exists(disks.drive(node).backingImage())
                    && Collections.disjoint(
                            markers.activeFaults(),
                            List.of(ComponentFault.DISK_ERROR, ComponentFault.DISK_READ_ONLY))) {
                disks.thaw(node);
                disks.drive(node).cutPower();
            }
        }
    }

    /**
     * Applies a slow or hung disk to a newly started node, whose processes do not inherit the
     * limit.
     */
    void reinjectAfterLaunch(String node) {
        synchronized (lab.faultMarkers(node).lockFor(Component.DISK)) {
            if (hasFault(node, ComponentFault.DISK_SLOW)) {
                inject(node, ComponentFault.DISK_SLOW);
            } else if (hasFault(node, ComponentFault.DISK_HANG)) {
                blockReads(node);
            }
        }
    }

    /** Restores the faults that a simulated power cut clears as a side effect. */
    void reinjectAfterPowerCut(String node) {
        var markers = lab.faultMarkers(node);
        for (var component : Component.values()) {
            synchronized (markers.lockFor(component)) {
                markers.faultOf(component).ifPresent(fault -> reinjectAfterPowerCut(node, fault));
            }
        }
        if (isAnotherLinkCongested(node)) {
            network().forceCubic(true);
        }
    }

    private void reinjectAfterPowerCut(String node, ComponentFault fault) {
        switch (fault) {
            case DISK_HANG, UPLINK_CARRIER, UPLINK_SILENT, LINK_CONGESTED, LINK_DISTANT ->
                    inject(node, fault);
            case DISK_ERROR, DISK_FULL, DISK_READ_ONLY, DISK_SLOW, LINK_LOSSY -> {}
        }
    }
}
