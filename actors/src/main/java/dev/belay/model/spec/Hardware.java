package dev.belay.model.spec;

import dev.belay.model.Since;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Virtual hardware that is chosen when a VM is created. In a request, an empty value leaves the
 * choice to Belay, and a string may be {@link #AUTO} or {@link #NONE}. In a stored VM, an empty
 * value means that the VM does not have that feature.
 *
 * @param cpu a {@link CpuLevel}, {@code host} or a QEMU model; if empty, the server's setting
 *     applies
 * @param uuid the SMBIOS UUID, to which software licenses are tied
 * @param rng whether the guest has a random number device
 * @param tpm whether the guest has a TPM 2.0. See {@link VmSpec#withResolvedHardware}
 * @param generationId an ID that changes to notify Windows that its disks were rolled back
 * @param timeZone the zone of a Windows guest's hardware clock; if empty, the server's zone applies
 * @param cpuFlags see {@link CpuFlags}. A request may include {@link #AUTO}
 * @param hotplug whether a UEFI machine has the PCI bridge into which devices can be plugged
 * @param maxCpus how many CPUs the guest can get while it runs. A request never inherits it
 */
@RecordBuilder
public record Hardware(
        Optional<String> cpu,
        Optional<String> uuid,
        Optional<Boolean> rng,
        Optional<Boolean> tpm,
        Optional<String> generationId,
        Optional<String> timeZone,
        @Since(4) Optional<List<String>> cpuFlags,
        @Since(5) Optional<Boolean> hotplug,
        @Since(5) Optional<Integer> maxCpus)
        implements HardwareBuilder.With {
    public static final String AUTO = "auto";
    public static final String NONE = "none";

    /** Hardware with no value set, as in VMs that were created by Belay 0.2.0 or earlier. */
    public static final Hardware UNSPECIFIED =
            new Hardware(
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty());

    public List<String> cpuFlagsOrEmpty() {
        return cpuFlags.orElse(List.of());
    }

    public Hardware withCpuFlagsAndDependencies(List<String> flags) {
        return withCpuFlags(
                Optional.of(CpuFlags.withDependencies(flags))
                        .filter(allFlags -> !allFlags.isEmpty()));
    }

    public boolean hasRng() {
        return rng.orElse(false);
    }

    public boolean hasHotplug() {
        return hotplug.orElse(false);
    }

    public boolean hasTpm() {
        return tpm.orElse(false);
    }

    /**
     * Returns the hardware to store for this request.
     *
     * @param base supplies the values that the request omits
     * @param generated supplies a value if the request says {@link #AUTO} and {@code base} has none
     */
    public Hardware resolve(Hardware base, Hardware generated) {
        return new Hardware(
                        // Keep an existing CPU level. The level in "generated" depends on which
                        // servers are up, so it could be lower.
                        resolveValue(
                                cpu,
                                base.cpu
                                        .filter(name -> CpuLevel.fromName(name).isPresent())
                                        .or(generated::cpu),
                                base.cpu),
                        resolveValue(uuid, base.uuid.or(generated::uuid), base.uuid),
                        rng.or(base::rng).filter(enabled -> enabled),
                        tpm.or(base::tpm).filter(enabled -> enabled),
                        resolveValue(
                                generationId,
                                base.generationId.or(generated::generationId),
                                base.generationId),
                        timeZone,
                        cpuFlags,
                        hotplug.or(base::hotplug).filter(enabled -> enabled),
                        maxCpus)
                .withCpuFlagsAndDependencies(resolveFlags(base, generated));
    }

    private List<String> resolveFlags(Hardware base, Hardware generated) {
        var baseAutomaticFlags =
                base.cpuFlagsOrEmpty().stream().filter(CpuFlags::mayBeAddedAutomatically).toList();
        var automaticFlags =
                baseAutomaticFlags.isEmpty() ? generated.cpuFlagsOrEmpty() : baseAutomaticFlags;
        return cpuFlags.orElse(base.cpuFlagsOrEmpty()).stream()
                .flatMap(flag -> flag.equals(AUTO) ? automaticFlags.stream() : Stream.of(flag))
                .toList();
    }

    /**
     * Returns a request for exactly this hardware. Absent features are explicitly disabled, so that
     * the defaults for new VMs do not apply.
     */
    public Hardware toExplicitRequest() {
        return new Hardware(
                cpu.or(() -> Optional.of(NONE)),
                uuid.or(() -> Optional.of(NONE)),
                Optional.of(hasRng()),
                Optional.of(hasTpm()),
                generationId.or(() -> Optional.of(NONE)),
                timeZone,
                Optional.of(cpuFlagsOrEmpty()),
                hotplug,
                maxCpus);
    }

    private static Optional<String> resolveValue(
            Optional<String> requested,
            Optional<String> valueIfAuto,
            Optional<String> valueIfOmitted) {
        if (requested.isEmpty()) {
            return valueIfOmitted;
        }
        return requested.get().equals(AUTO)
                ? valueIfAuto
                : requested.filter(value -> !value.equals(NONE));
    }
}
