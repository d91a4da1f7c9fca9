package dev.belay.decision;

import dev.belay.model.CpuFlags;
import dev.belay.model.CpuLevel;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The CPU that QEMU gives a guest on one server. It is stored as text in {@link QemuInfo#cpu}, whose
 * format cannot change. Releases up to 0.2.0 report only the model.
 *
 * @param vendor empty if only the model is known
 * @param missingFeatures the features of the model that the server lacks
 * @param tscKhz the rate of the time stamp counter; 0 under emulation
 * @param level the highest level that the server can provide
 * @param hostFeatureHash a hash of all features that the server can provide; empty if unknown
 * @param flags the {@link CpuFlags} that the server can provide
 * @param scalesTsc whether an arriving guest can keep the TSC rate of another server
 */
public record CpuIdentity(
        String model,
        String vendor,
        List<String> missingFeatures,
        long tscKhz,
        Optional<CpuLevel> level,
        String hostFeatureHash,
        List<String> flags,
        boolean scalesTsc) {
    /** The model of a server without the setting {@code belay.qemu.cpu}. */
    public static final String DEFAULT_MODEL = "default";

    /** Each boot measures the rate anew. KVM, too, treats rates this close as equal. */
    private static final long TSC_TOLERANCE_PPM = 250;

    private static final Pattern DETAILS_PATTERN =
            Pattern.compile(
                    "; vendor ([^;]+)(?:; missing ([^;]+))?(?:; TSC (\\d{1,9}) kHz)?(?:; level ([^;]+))?(?:; host (\\w+))?(?:; flags ([^;]+))?(; TSC scaling)?$");

    public CpuIdentity {
        missingFeatures = missingFeatures.stream().sorted().distinct().toList();
        flags = List.copyOf(flags);
    }

    public CpuIdentity(String model, String vendor, List<String> missingFeatures, long tscKhz) {
        this(model, vendor, missingFeatures, tscKhz, Optional.empty(), "", List.of(), false);
    }

    public CpuIdentity withCapabilities(List<String> supportedFlags, boolean canScaleTsc) {
        return new CpuIdentity(model, vendor, missingFeatures, tscKhz, level, hostFeatureHash, supportedFlags, canScaleTsc);
    }

    /** Returns this CPU as a guest sees it that migrates here from {@code source}. */
    public CpuIdentity afterMigrationFrom(CpuIdentity source) {
        return scalesTsc
                ? new CpuIdentity(model, vendor, missingFeatures, source.tscKhz, level, hostFeatureHash, flags, true)
                : this;
    }

    public boolean hasSameTscRate(CpuIdentity other) {
        return Math.abs(tscKhz - other.tscKhz) * 1_000_000
                <= TSC_TOLERANCE_PPM * Math.min(tscKhz, other.tscKhz);
    }

    /** Returns those of a VM's flags that the server cannot provide, as a list for people. */
    public Optional<String> unsupportedFlags(List<String> needed) {
        return needed.stream()
                .filter(flag -> !flags.contains(flag))
                .reduce((joined, next) -> joined + ", " + next);
    }

    /**
     * Returns the CPU for a new VM: the highest level that all servers have. Empty if one has none,
     * or has a configured model, which takes precedence.
     *
     * @param servers empty for a server that has not reported yet
     */
    public static Optional<CpuLevel> commonLevel(List<Optional<QemuInfo>> servers) {
        var common = CpuLevel.V3;
        for (var server : servers) {
            var cpu = parse(server.map(QemuInfo::cpu).orElse(DEFAULT_MODEL));
            // Every server built since 2011 has version 2.
            var level = cpu.hostFeatureHash.isEmpty() ? Optional.of(CpuLevel.V2) : cpu.level;
            if (level.isEmpty() || !cpu.model.equals(DEFAULT_MODEL)) {
                return Optional.empty();
            }
            common = level.get().compareTo(common) < 0 ? level.get() : common;
        }
        return Optional.of(common).filter(_ -> !servers.isEmpty());
    }

    public static CpuIdentity parse(String text) {
        var details = DETAILS_PATTERN.matcher(text);
        if (!details.find()) {
            return new CpuIdentity(text, "", List.of(), 0);
        }
        return new CpuIdentity(
                text.substring(0, details.start()),
                details.group(1),
                details.group(2) == null ? List.of() : List.of(details.group(2).split(" ")),
                details.group(3) == null ? 0 : Long.parseLong(details.group(3)),
                Optional.ofNullable(details.group(4)).flatMap(CpuLevel::fromName),
                details.group(5) == null ? "" : details.group(5),
                details.group(6) == null ? List.of() : List.of(details.group(6).split(" ", -1)),
                details.group(7) != null);
    }

    public String text() {
        return vendor.isEmpty()
                ? model
                : model
                        + "; vendor "
                        + vendor
                        + (missingFeatures.isEmpty() ? "" : "; missing " + String.join(" ", missingFeatures))
                        + (tscKhz == 0 ? "" : "; TSC " + tscKhz + " kHz")
                        + level.map(cpuLevel -> "; level " + cpuLevel.text()).orElse("")
                        + (hostFeatureHash.isEmpty() ? "" : "; host " + hostFeatureHash)
                        + (flags.isEmpty() ? "" : "; flags " + String.join(" ", flags))
                        + (scalesTsc ? "; TSC scaling" : "");
    }

    /**
     * Like {@link #differenceFrom(CpuIdentity, ServerName)}, for a VM with a CPU of its own. The
     * servers' models do not matter then. A server that lacks a feature refuses the VM itself.
     */
    public Optional<String> differenceFrom(CpuIdentity other, ServerName otherServer, String cpu) {
        if (CpuLevel.fromName(cpu).filter(this::isBelowLevel).isPresent()) {
            return Optional.of("does not support the VM's CPU level " + cpu);
        }
        if (List.of("host", "max").contains(cpu) && !hostFeatureHash.equals(other.hostFeatureHash)) {
            return Optional.of(
                    "has other CPU features than %s, and cpu: %s requires identical CPUs (use cpu: auto)"
                            .formatted(otherServer, cpu));
        }
        return new CpuIdentity(cpu, vendor, List.of(), tscKhz)
                .differenceFrom(
                        new CpuIdentity(cpu, other.vendor, List.of(), other.tscKhz), otherServer);
    }

    private boolean isBelowLevel(CpuLevel needed) {
        return !hostFeatureHash.isEmpty() && level.filter(supported -> supported.compareTo(needed) >= 0).isEmpty();
    }

    /** Returns why a guest running on {@code otherServer} cannot continue on this CPU, as a clause. */
    public Optional<String> differenceFrom(CpuIdentity other, ServerName otherServer) {
        boolean areVendorsKnown = !vendor.isEmpty() && !other.vendor.isEmpty();
        if (areVendorsKnown && !vendor.equals(other.vendor)) {
            return Optional.of(
                    "has CPU vendor %s but %s has %s, and the vendors must match"
                            .formatted(vendor, otherServer, other.vendor));
        }
        if (!model.equals(other.model)) {
            return Optional.of(
                    "uses CPU model %s but %s uses %s, and the models must match (set belay.qemu.cpu to a model that both servers support)"
                            .formatted(model, otherServer, other.model));
        }
        if (areVendorsKnown && !missingFeatures.equals(other.missingFeatures)) {
            var differingFeatures =
                    Stream.concat(missingFeatures.stream(), other.missingFeatures.stream())
                            .filter(feature ->
                                    missingFeatures.contains(feature) != other.missingFeatures.contains(feature))
                            .collect(Collectors.joining(", "));
            return Optional.of(
                    "differs from %s in the CPU features %s, and the features must match (set belay.qemu.cpu to a model that both servers support)"
                            .formatted(otherServer, differingFeatures));
        }
        if (areVendorsKnown && !hasSameTscRate(other)) {
            return Optional.of(
                    "has a CPU clock rate (TSC) of %d kHz but %s has %d kHz, and the rates must match for lockstep, or if the target cannot scale its TSC (set the same tsc-frequency in belay.qemu.cpu on both servers)"
                            .formatted(tscKhz, otherServer, other.tscKhz));
        }
        return Optional.empty();
    }
}
