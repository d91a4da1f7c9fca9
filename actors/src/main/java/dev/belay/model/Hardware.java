package dev.belay.model;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Virtual hardware that is chosen when a VM is created. In a request, an empty component leaves the
 * choice to Belay, and text may be {@link #AUTO} or {@link #NONE}. In a stored VM, an empty
 * component means that the VM does not have it.
 *
 * @param cpu a {@link CpuLevel}, {@code host} or a QEMU model; empty: the server's setting
 * @param uuid the SMBIOS UUID, to which licenses are tied
 * @param rng whether the guest has a random number device
 * @param tpm whether the guest has a TPM 2.0. See {@link VmSpec#withResolvedHardware}
 * @param generationId tells Windows, by changing, that its disks were rolled back
 * @param timeZone the zone of a Windows guest's hardware clock; empty: the server's
 * @param cpuFlags see {@link CpuFlags}. A request may include {@link #AUTO}
 */
@RecordBuilder
public record Hardware(
        Optional<String> cpu,
        Optional<String> uuid,
        Optional<Boolean> rng,
        Optional<Boolean> tpm,
        Optional<String> generationId,
        Optional<String> timeZone,
        Optional<List<String>> cpuFlags)
        implements HardwareBuilder.With {
    public static final String AUTO = "auto";
    public static final String NONE = "none";

    /** The hardware of VMs from 0.2.0 and earlier. */
    public static final Hardware LEGACY =
            new Hardware(
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty());

    public List<String> flags() {
        return cpuFlags.orElse(List.of());
    }

    /** Sets the CPU flags in their stored form. */
    public Hardware withFlags(List<String> flags) {
        return withCpuFlags(Optional.of(CpuFlags.withDependencies(flags)).filter(allFlags -> !allFlags.isEmpty()));
    }

    public boolean hasRng() {
        return rng.orElse(false);
    }

    public boolean hasTpm() {
        return tpm.orElse(false);
    }

    /**
     * Turns a request into what is stored.
     *
     * @param base supplies what the request omits
     * @param generated supplies what is {@link #AUTO} and missing in {@code base}
     */
    public Hardware resolve(Hardware base, Hardware generated) {
        return new Hardware(
                        // A level stays, so that a server that is down does not lower it.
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
                        cpuFlags)
                .withFlags(resolveFlags(base, generated));
    }

    private List<String> resolveFlags(Hardware base, Hardware generated) {
        var baseAutomaticFlags = base.flags().stream().filter(CpuFlags::isAutomatic).toList();
        var automaticFlags = baseAutomaticFlags.isEmpty() ? generated.flags() : baseAutomaticFlags;
        return cpuFlags.orElse(base.flags()).stream()
                .flatMap(flag -> flag.equals(AUTO) ? automaticFlags.stream() : Stream.of(flag))
                .toList();
    }

    /** Returns a request for exactly this hardware, without the defaults for new VMs. */
    public Hardware withoutDefaults() {
        return new Hardware(
                cpu.or(() -> Optional.of(NONE)),
                uuid.or(() -> Optional.of(NONE)),
                Optional.of(hasRng()),
                Optional.of(hasTpm()),
                generationId.or(() -> Optional.of(NONE)),
                timeZone,
                Optional.of(flags()));
    }

    private static Optional<String> resolveValue(
            Optional<String> requested, Optional<String> valueIfAuto, Optional<String> valueIfOmitted) {
        if (requested.isEmpty()) {
            return valueIfOmitted;
        }
        return requested.get().equals(AUTO)
                ? valueIfAuto
                : requested.filter(value -> !value.equals(NONE));
    }
}
