package dev.belay.lab;

import dev.belay.lab.PartFault.Part;
import java.nio.file.Files;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Breaks single parts of a lab's nodes, and mends them. */
final class PartFaults {
    private final LabHandle lab;
    private final LabDisks disks;

    PartFaults(LabHandle lab) {
        this.lab = lab;
        this.disks = lab.disks();
    }

    /**
     * @return just before it fails
     */
    Instant fail(String node, PartFault fault) {
        lab.requirePower(node);
        var broken = lab.broken(node);
        synchronized (broken.monitor(fault.part())) {
            return fail(node, fault, broken);
        }
    }

    private Instant fail(String node, PartFault fault, BrokenParts broken) {
        broken.of(fault.part())
                .ifPresent(before -> {
                    throw new LabException(
                            "the %1$s on %2$s is already broken (%3$s); run `belay lab repair %2$s %1$s` first"
                                    .formatted(fault.part().word(), node, before.how()));
                });
        if (fault.part() == Part.DISK) {
            disks.require(node);
        }
        broken.note(fault);
        var at = Instant.now();
        try {
            begin(node, fault);
        } catch (LabException e) {
            // Whoever hears that it failed will not mend it.
            repair(node, List.of(fault.part()));
            throw e;
        }
        return at;
    }

    private void begin(String node, PartFault fault) {
        switch (fault) {
            case DISK_ERROR -> disks.shutDown(node);
            case DISK_HANG -> disks.freeze(node);
            case DISK_FULL -> disks.fill(node);
            case DISK_READ_ONLY -> disks.makeReadOnly(node);
            case UPLINK_CARRIER -> network().dropUplink(lab.state().node(node));
            case UPLINK_SILENT -> network().silenceUplink(lab.state().node(node));
        }
    }

    /**
     * @return what was broken
     */
    List<PartFault> repair(String node, List<Part> parts) {
        var broken = lab.broken(lab.state().node(node).name());
        var found = new ArrayList<PartFault>();
        for (var part : parts) {
            synchronized (broken.monitor(part)) {
                var fault = broken.of(part);
                if (fault.isPresent()) {
                    end(node, fault.get());
                    broken.forget(part);
                    found.add(fault.get());
                }
            }
        }
        return List.copyOf(found);
    }

    private void end(String node, PartFault fault) {
        switch (fault) {
            case DISK_ERROR, DISK_READ_ONLY -> disks.drive(node).repair();
            case DISK_HANG -> disks.thaw(node);
            case DISK_FULL -> disks.makeRoom(node);
            case UPLINK_CARRIER, UPLINK_SILENT -> network().mendUplink(lab.state().node(node));
        }
    }

    private LabNetwork network() {
        return new LabNetwork(lab.state());
    }

    /** Lets a disk that hangs answer, as whoever waits for it cannot die before. */
    void letDie(String node) {
        if (lab.broken(node).all().contains(PartFault.DISK_HANG)) {
            disks.thaw(node);
        }
    }

    /**
     * Drops the unflushed writes on the node's VM disk, unless that has failed and must stay so.
     */
    void dropUnflushed(String node) {
        var broken = lab.broken(node);
        synchronized (broken.monitor(Part.DISK)) {
            if (Files.exists(disks.drive(node).image())
                    && Collections.disjoint(
                            broken.all(),
                            List.of(PartFault.DISK_ERROR, PartFault.DISK_READ_ONLY))) {
                disks.thaw(node);
                disks.drive(node).cutPower();
            }
        }
    }

    /** Breaks again what was broken before the power cut, and what that has mended. */
    void outlastPowerCut(String node) {
        var broken = lab.broken(node);
        for (var part : Part.values()) {
            synchronized (broken.monitor(part)) {
                broken.of(part).ifPresent(fault -> outlastPowerCut(node, fault));
            }
        }
    }

    private void outlastPowerCut(String node, PartFault fault) {
        switch (fault) {
            case DISK_HANG, UPLINK_CARRIER, UPLINK_SILENT -> begin(node, fault);
            case DISK_ERROR, DISK_FULL, DISK_READ_ONLY -> {}
        }
    }
}
