package dev.belay.feature.vm;

import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.lifecycle.ChangeSplitter;
import dev.belay.decision.vm.placement.CommonCpuFlags;
import dev.belay.decision.vm.placement.DeviceIdentity;
import dev.belay.decision.vm.placement.PluggableLayout;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.input.NicAddresses;
import dev.belay.model.VmName;
import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.CpuLevel;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;

/**
 * Chooses values for the virtual hardware settings that are missing from a request or set to
 * automatic.
 */
record HardwareResolver(ClusterReader reader) {
    VmSpec forNewVm(VmSpec spec) {
        var automaticValues =
                generateAutomaticValues(spec, Hardware.UNSPECIFIED.withCpu(commonCpuLevel(spec)));
        boolean isWindows = spec.guestOs() == GuestOs.WINDOWS;
        boolean needsTpm =
                isWindows
                        && spec.firmware() != Firmware.BIOS
                        && spec.disks().size() < SpecReader.MAX_DISKS;
        var defaults =
                automaticValues
                        .withRng(Optional.of(true))
                        .withTpm(Optional.of(needsTpm))
                        .withHotplug(Optional.of(wouldGetBridge(spec)))
                        .withGenerationId(automaticValues.generationId().filter(_ -> isWindows));
        // A generation ID in the request comes from a backup or another VM. It must not be reused,
        // so a new ID is generated.
        var requested =
                spec.hardware()
                        .withGenerationId(
                                spec.hardware()
                                        .generationId()
                                        .map(id -> id.equals(Hardware.NONE) ? id : Hardware.AUTO));
        return applyAndValidate(
                spec, requested.resolve(defaults, automaticValues), VmSpec.of(spec.name(), 0));
    }

    /**
     * Turns the specification of an existing VM into a request to create a copy. The input comes
     * from {@code vm show} or a backup.
     */
    VmSpec forCopy(VmSpec spec) {
        return BootOrder.withoutDetachedDevices(spec)
                .withHardware(
                        spec.hardware()
                                .withHotplug(
                                        spec.hardware()
                                                .hotplug()
                                                .or(() ->
                                                        Optional.of(false)
                                                                .filter(_ -> wouldGetBridge(spec))))
                                .withCpuFlagsAndDependencies(commonCpuFlags(spec).restorableFlags())
                                .toExplicitRequest());
    }

    private boolean wouldGetBridge(VmSpec spec) {
        return spec.firmware() != Firmware.BIOS
                && spec.adopted().isEmpty()
                && reader.supports(ClusterFeature.HOTPLUG);
    }

    /** Returns whether the VM would get new devices without a restart. */
    boolean canPlugInto(VmState.Present state) {
        return !ChangeSplitter.isOff(state)
                && state.spec().adopted().isEmpty()
                && reader.supports(ClusterFeature.HOTPLUG);
    }

    VmSpec forChange(VmSpec desiredSpec, VmState.Present state) {
        var currentSpec = state.vm().requestedSpec();
        var resolved =
                applyAndValidate(
                        desiredSpec,
                        desiredSpec
                                .hardware()
                                .resolve(
                                        currentSpec.hardware(),
                                        generateAutomaticValues(
                                                desiredSpec, currentSpec.hardware())),
                        currentSpec);
        return canPlugInto(state)
                ? PluggableLayout.arrange(resolved, desiredSpec, currentSpec, state.spec())
                : PluggableLayout.keepOrder(resolved, currentSpec);
    }

    /** Fills in device identities such as MAC addresses, preserving those of existing devices. */
    static VmSpec withDeviceIdentitiesOf(VmSpec desiredSpec, VmSpec currentSpec) {
        return DeviceIdentity.resolve(
                desiredSpec,
                currentSpec,
                number -> NicAddresses.generateMac(desiredSpec.name(), number));
    }

    static VmSpec requireValidDevices(VmSpec spec, VmSpec currentSpec) {
        var errors = DeviceIdentity.validate(spec, currentSpec);
        if (!errors.isEmpty()) {
            throw RequestBody.invalidFieldsError(Problem.Code.INVALID_SPEC, errors);
        }
        return spec;
    }

    CommonCpuFlags commonCpuFlags(VmSpec spec) {
        return new CommonCpuFlags(spec, qemuInfoOfAllowedServers(spec));
    }

    private VmSpec applyAndValidate(VmSpec desiredSpec, Hardware hardware, VmSpec currentSpec) {
        if (!reader.supports(ClusterFeature.HOTPLUG) && Slots.hasBridge(desiredSpec)) {
            // The last release would give such a slot the address of another device.
            throw ProblemException.conflict(
                    "hotplug and the slots on its bridge need a newer cluster version."
                            + VmResource.NOTHING_CHANGED,
                    "Finish the update first: belay update --finish");
        }
        return requireValidDevices(
                DeviceIdentity.resolve(
                        desiredSpec.withResolvedHardware(hardware),
                        currentSpec,
                        number -> unusedMac(desiredSpec.name(), number)),
                currentSpec);
    }

    /** A VM that was renamed still has the addresses that were derived from its old name. */
    private String unusedMac(VmName vm, int number) {
        var used =
                reader.vms().stream()
                        .filter(other -> !other.name().equals(vm))
                        .flatMap(other -> other.vm().specs())
                        .flatMap(spec -> spec.nics().stream())
                        .map(NicSpec::mac)
                        .collect(toSet());
        return IntStream.iterate(number, previous -> previous + SpecReader.MAX_NICS)
                .mapToObj(candidate -> NicAddresses.generateMac(vm, candidate))
                .filter(mac -> !used.contains(mac))
                .findFirst()
                .orElseThrow();
    }

    /**
     * Generates the values for automatic settings. The CPU flags depend on the CPU model, which
     * comes from {@code base} if the request omits it.
     */
    private Hardware generateAutomaticValues(VmSpec spec, Hardware base) {
        var automaticValues =
                Hardware.UNSPECIFIED
                        .withCpu(commonCpuLevel(spec))
                        .withUuid(Optional.of(UUID.randomUUID().toString()))
                        .withGenerationId(Optional.of(UUID.randomUUID().toString()));
        return automaticValues.withCpuFlagsAndDependencies(
                commonCpuFlags(spec.withHardware(spec.hardware().resolve(base, automaticValues)))
                        .automaticFlags());
    }

    private Optional<String> commonCpuLevel(VmSpec spec) {
        return CpuIdentity.commonLevel(qemuInfoOfAllowedServers(spec)).map(CpuLevel::specName);
    }

    private List<Optional<QemuInfo>> qemuInfoOfAllowedServers(VmSpec spec) {
        return reader.view().servers().stream()
                .filter(server -> spec.placement().allows(server.name()))
                .map(ServerView::qemu)
                .toList();
    }
}
