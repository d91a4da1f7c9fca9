package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Qemu;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.fit.CommonCpuFlags;
import dev.belay.decision.vm.fit.DeviceIdentity;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.input.Addresses;
import dev.belay.model.BootOrder;
import dev.belay.model.CpuLevel;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/** Chooses the virtual hardware that a request leaves open. */
record NewHardware(ClusterReader reader) {
    private static final int SINCE = 3;
    private static final int SLOTS_SINCE = 4;

    /** During an update, a new VM gets only what older nodes know. */
    VmSpec forNewVm(VmSpec spec) {
        var fresh = fresh(spec, Hardware.LEGACY.withCpu(level(spec)));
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
        return settled(spec, requested.settled(defaults, fresh), VmSpec.of(spec.name(), 0));
    }

    /** Returns the request for a VM that {@code vm show} or a backup describes. */
    VmSpec forCopy(VmSpec spec) {
        return BootOrder.withoutDetached(spec)
                .withHardware(
                        spec.hardware().withFlags(flags(spec).restorable()).withoutDefaults());
    }

    VmSpec forChange(VmSpec wish, VmSpec now) {
        return settled(
                wish, wish.hardware().settled(now.hardware(), fresh(wish, now.hardware())), now);
    }

    static VmSpec withDevicesOf(VmSpec wish, VmSpec now) {
        return DeviceIdentity.settle(wish, now, number -> Addresses.mac(wish.name(), number));
    }

    static VmSpec requireValidDevices(VmSpec spec, VmSpec now) {
        var faults = DeviceIdentity.faults(spec, now);
        if (!faults.isEmpty()) {
            throw RequestBody.invalid(Problem.Code.INVALID_SPEC, faults);
        }
        return spec;
    }

    /** During an update, such a specification cannot even be sent to a server for checking. */
    void requireSupported(VmSpec spec) {
        if (spec.slots().isEmpty()
                && spec.bootOrder().isEmpty()
                && spec.hardware().flags().isEmpty()) {
            return;
        }
        reader.versionRefusal(SLOTS_SINCE)
                .ifPresent(why -> {
                    throw new ProblemException(
                            Problem.Code.CONFLICT,
                            "Cannot store the VM's device slots, boot order or CPU flags yet: %s.%s"
                                    .formatted(why, VmResource.UNCHANGED),
                            "Try again when the update is final.");
                });
    }

    CommonCpuFlags flags(VmSpec spec) {
        return new CommonCpuFlags(spec, servers(spec));
    }

    private static VmSpec settled(VmSpec wish, Hardware hardware, VmSpec now) {
        return requireValidDevices(withDevicesOf(wish.withSettled(hardware), now), now);
    }

    /** The flags depend on the CPU model, which comes from {@code base} if the request omits it. */
    private Hardware fresh(VmSpec spec, Hardware base) {
        var fresh =
                Hardware.LEGACY
                        .withCpu(level(spec))
                        .withUuid(Optional.of(UUID.randomUUID().toString()))
                        .withGenerationId(Optional.of(UUID.randomUUID().toString()));
        return fresh.withFlags(
                flags(spec.withHardware(spec.hardware().settled(base, fresh))).automatic());
    }

    private Optional<String> level(VmSpec spec) {
        return CpuIdentity.commonLevel(servers(spec)).map(CpuLevel::text);
    }

    private List<Optional<Qemu>> servers(VmSpec spec) {
        return reader.view().servers().stream()
                .filter(server -> spec.placement().allows(server.name()))
                .map(ServerView::qemu)
                .toList();
    }
}
