package dev.belay.decision;

import static java.util.stream.Collectors.joining;

import dev.belay.model.ServerName;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.CpuLevel;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The virtual CPU that QEMU provides on one server. Releases up to 0.2.0 report only the model.
 *
 * @param vendor empty if only the model is known
 * @param missingFeatures the features that the model includes but the server lacks
 * @param tscKhz the rate of the time stamp counter (TSC); 0 under emulation
 * @param level the highest x86-64 level that the server can provide
 * @param hostFeatureHash a hash of all features that the server can provide; empty if unknown
 * @param flags the {@link CpuFlags} that the server can provide
 * @param scalesTsc whether a guest that migrates to this server can keep its previous TSC rate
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
    /** The model that a server reports if {@code belay.qemu.cpu} is not set. */
    public static final String DEFAULT_MODEL = "default";

    /**
     * TSC rates within this tolerance count as the same, because the rate is measured at each boot
     * and varies slightly. KVM uses the same tolerance.
     */
    private static final long TSC_TOLERANCE_PPM = 250;

    /** The CPU of a server that has not reported yet. */
    public static final CpuIdentity UNKNOWN = ofModel(DEFAULT_MODEL);

    public CpuIdentity {
        missingFeatures = missingFeatures.stream().sorted().distinct().toList();
        flags = List.copyOf(flags);
    }

    public CpuIdentity(String model, String vendor, List<String> missingFeatures, long tscKhz) {
        this(model, vendor, missingFeatures, tscKhz, Optional.empty(), "", List.of(), false);
    }

    public static CpuIdentity ofModel(String model) {
        return new CpuIdentity(model, "", List.of(), 0);
    }

    public CpuIdentity withCapabilities(List<String> supportedFlags, boolean canScaleTsc) {
        return new CpuIdentity(
                model,
                vendor,
                missingFeatures,
                tscKhz,
                level,
                hostFeatureHash,
                supportedFlags,
                canScaleTsc);
    }

    /** Returns this CPU as it appears to a guest that migrates here from {@code source}. */
    public CpuIdentity afterMigrationFrom(CpuIdentity source) {
        return scalesTsc
                ? new CpuIdentity(
                        model,
                        vendor,
                        missingFeatures,
                        source.tscKhz,
                        level,
                        hostFeatureHash,
                        flags,
                        true)
                : this;
    }

    public boolean hasSameTscRate(CpuIdentity other) {
        return Math.abs(tscKhz - other.tscKhz) * 1_000_000
                <= TSC_TOLERANCE_PPM * Math.min(tscKhz, other.tscKhz);
    }

    /** Returns a comma-separated list of the needed flags that the server lacks. */
    public Optional<String> unsupportedFlags(List<String> needed) {
        return needed.stream()
                .filter(flag -> !flags.contains(flag))
                .reduce((joined, next) -> joined + ", " + next);
    }

    /**
     * Returns the highest x86-64 level that all servers support, for use in a new VM. The result is
     * empty if any server is below the lowest level. It is also empty if any server has a
     * configured CPU model, because that setting takes precedence.
     *
     * @param serverReports one element per server, empty if that server has not reported yet
     */
    public static Optional<CpuLevel> commonLevel(List<Optional<QemuInfo>> serverReports) {
        var common = CpuLevel.V3;
        for (var report : serverReports) {
            var cpu = report.map(QemuInfo::cpu).orElse(UNKNOWN);
            // If the features are unknown, assume x86-64-v2, which every server built since 2011
            // supports.
            var level = cpu.hostFeatureHash.isEmpty() ? Optional.of(CpuLevel.V2) : cpu.level;
            if (level.isEmpty() || !cpu.model.equals(DEFAULT_MODEL)) {
                return Optional.empty();
            }
            common = level.get().compareTo(common) < 0 ? level.get() : common;
        }
        return Optional.of(common).filter(_ -> !serverReports.isEmpty());
    }

    /** Returns the form that the API and Belay 0.4.0 use, which must not change. */
    public String text() {
        return vendor.isEmpty()
                ? model
                : model
                        + "; vendor "
                        + vendor
                        + (missingFeatures.isEmpty()
                                ? ""
                                : "; missing " + String.join(" ", missingFeatures))
                        + (tscKhz == 0 ? "" : "; TSC " + tscKhz + " kHz")
                        + level.map(cpuLevel -> "; level " + cpuLevel.specName()).orElse("")
                        + (hostFeatureHash.isEmpty() ? "" : "; host " + hostFeatureHash)
                        + (flags.isEmpty() ? "" : "; flags " + String.join(" ", flags))
                        + (scalesTsc ? "; TSC scaling" : "");
    }

    /**
     * Works like {@link #incompatibilityWith(CpuIdentity, ServerName)}, but uses the VM's own CPU
     * model instead of the servers' configured models. Individual features are not checked here,
     * because a server refuses the VM if it lacks a feature.
     */
    public Optional<String> incompatibilityWith(
            CpuIdentity other, ServerName otherServer, String vmCpuModel) {
        if (CpuLevel.fromName(vmCpuModel).filter(this::isKnownToLackLevel).isPresent()) {
            return Optional.of("does not support the VM's CPU level " + vmCpuModel);
        }
        if (List.of("host", "max").contains(vmCpuModel)
                && !hostFeatureHash.equals(other.hostFeatureHash)) {
            return Optional.of(
                    "has different CPU features than %s, and cpu: %s requires identical CPUs (use cpu: auto)"
                            .formatted(otherServer, vmCpuModel));
        }
        return new CpuIdentity(vmCpuModel, vendor, List.of(), tscKhz)
                .incompatibilityWith(
                        new CpuIdentity(vmCpuModel, other.vendor, List.of(), other.tscKhz),
                        otherServer);
    }

    private boolean isKnownToLackLevel(CpuLevel needed) {
        return !hostFeatureHash.isEmpty()
                && level.filter(supported -> supported.compareTo(needed) >= 0).isEmpty();
    }

    /**
     * Returns why a guest cannot migrate from {@code otherServer} to the server with this CPU. The
     * text is meant to follow this server's name, as in "has CPU vendor ...".
     */
    public Optional<String> incompatibilityWith(CpuIdentity other, ServerName otherServer) {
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
                                    missingFeatures.contains(feature)
                                            != other.missingFeatures.contains(feature))
                            .collect(joining(", "));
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
