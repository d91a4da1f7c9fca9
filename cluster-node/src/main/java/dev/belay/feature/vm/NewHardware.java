package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.model.CpuLevel;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.Optional;
import java.util.UUID;

/** Chooses the virtual hardware that a request leaves open. */
record NewHardware(ClusterReader reader) {
    private static final int SINCE = 3;

    /** During an update, a new VM gets only what older nodes know. */
    VmSpec forNewVm(VmSpec spec) {
        var fresh = fresh(spec);
        boolean isWindows = spec.system() == GuestSystem.WINDOWS;
        boolean needsTpm =
                isWindows
                        && spec.firmware() != Firmware.BIOS
                        && spec.disks().size() < SpecReader.MOST_DISKS;
        var defaults =
                reader.version() < SINCE
                        ? Hardware.LEGACY
                        : fresh.withRng(Optional.of(true))
                                .withTpm(Optional.of(needsTpm))
                                .withGenerationId(fresh.generationId().filter(_ -> isWindows));
        // An ID in the request comes from a backup or another VM, and must not be used again.
        var requested =
                spec.hardware()
                        .withGenerationId(
                                spec.hardware()
                                        .generationId()
                                        .map(id -> id.equals(Hardware.NONE) ? id : Hardware.AUTO));
        return spec.withSettled(requested.settled(defaults, fresh));
    }

    VmSpec forChange(VmSpec wish, VmSpec now) {
        return wish.withSettled(wish.hardware().settled(now.hardware(), fresh(wish)));
    }

    private Hardware fresh(VmSpec spec) {
        var servers =
                reader.view().servers().stream()
                        .filter(server -> spec.placement().allows(server.name()))
                        .map(ServerView::qemu)
                        .toList();
        return Hardware.LEGACY
                .withCpu(CpuIdentity.commonLevel(servers).map(CpuLevel::text))
                .withUuid(Optional.of(UUID.randomUUID().toString()))
                .withGenerationId(Optional.of(UUID.randomUUID().toString()));
    }
}
