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
 * The CPU that QEMU gives a guest on one server. It is stored as text in {@link Qemu#cpu}, whose
 * format cannot change. Releases up to 0.2.0 report only the model.
 *
 * @param vendor empty if only the model is known
 * @param missing the features of the model that the server lacks
 * @param tscKhz the rate of the time stamp counter; 0 under emulation
 * @param level the highest level that the server can provide
 * @param host a hash of all features that the server can provide; empty if unknown
 * @param flags the {@link CpuFlags} that the server can provide
 * @param scalesTsc whether an arriving guest can keep the TSC rate of another server
 */
public record CpuIdentity(
        String model,
        String vendor,
        List<String> missing,
        long tscKhz,
        Optional<CpuLevel> level,
        String host,
        List<String> flags,
        boolean scalesTsc) {
    /** The model of a server without the setting {@code belay.qemu.cpu}. */
    public static final String DEFAULT_MODEL = "default";

    /** Each boot measures the rate anew. KVM, too, treats rates this close as equal. */
    private static final long TOLERANCE_PPM = 250;

    private static final Pattern DETAILS =
            Pattern.compile(
                    "; vendor ([^;]+)(?:; missing ([^;]+))?(?:; TSC (\\d{1,9}) kHz)?(?:; level ([^;]+))?(?:; host (\\w+))?(?:; flags ([^;]+))?(; TSC scaling)?$");

    public CpuIdentity {
        missing = missing.stream().sorted().distinct().toList();
        flags = List.copyOf(flags);
    }

    public CpuIdentity(String model, String vendor, List<String> missing, long tscKhz) {
        this(model, vendor, missing, tscKhz, Optional.empty(), "", List.of(), false);
    }

    public CpuIdentity withCapabilities(List<String> supported, boolean scales) {
        return new CpuIdentity(model, vendor, missing, tscKhz, level, host, supported, scales);
    }

    /** Returns this CPU as a guest sees it that migrates here from {@code source}. */
    public CpuIdentity receivingFrom(CpuIdentity source) {
        return scalesTsc
                ? new CpuIdentity(model, vendor, missing, source.tscKhz, level, host, flags, true)
                : this;
    }

    public boolean hasRateOf(CpuIdentity other) {
        return Math.abs(tscKhz - other.tscKhz) * 1_000_000
                <= TOLERANCE_PPM * Math.min(tscKhz, other.tscKhz);
    }

    /** Returns those of a VM's flags that the server cannot provide, as a list for people. */
    public Optional<String> lackingFlags(List<String> needed) {
        return needed.stream()
                .filter(flag -> !flags.contains(flag))
                .reduce((some, next) -> some + ", " + next);
    }

    /**
     * Returns the CPU for a new VM: the highest level that all servers have. Empty if one has none,
     * or has a configured model, which takes precedence.
     *
     * @param servers empty for a server that has not reported yet
     */
    public static Optional<CpuLevel> commonLevel(List<Optional<Qemu>> servers) {
        var common = CpuLevel.V3;
        for (var server : servers) {
            var cpu = parse(server.map(Qemu::cpu).orElse(DEFAULT_MODEL));
            // Every server built since 2011 has version 2.
            var level = cpu.host.isEmpty() ? Optional.of(CpuLevel.V2) : cpu.level;
            if (level.isEmpty() || !cpu.model.equals(DEFAULT_MODEL)) {
                return Optional.empty();
            }
            common = level.get().compareTo(common) < 0 ? level.get() : common;
        }
        return Optional.of(common).filter(_ -> !servers.isEmpty());
    }

    public static CpuIdentity parse(String text) {
        var details = DETAILS.matcher(text);
        if (!details.find()) {
            return new CpuIdentity(text, "", List.of(), 0);
        }
        return new CpuIdentity(
                text.substring(0, details.start()),
                details.group(1),
                details.group(2) == null ? List.of() : List.of(details.group(2).split(" ")),
                details.group(3) == null ? 0 : Long.parseLong(details.group(3)),
                Optional.ofNullable(details.group(4)).flatMap(CpuLevel::named),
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
                        + (missing.isEmpty() ? "" : "; missing " + String.join(" ", missing))
                        + (tscKhz == 0 ? "" : "; TSC " + tscKhz + " kHz")
                        + level.map(known -> "; level " + known.text()).orElse("")
                        + (host.isEmpty() ? "" : "; host " + host)
                        + (flags.isEmpty() ? "" : "; flags " + String.join(" ", flags))
                        + (scalesTsc ? "; TSC scaling" : "");
    }

    /**
     * Like {@link #differenceFrom(CpuIdentity, ServerName)}, for a VM with a CPU of its own. The
     * servers' models do not matter then. A server that lacks a feature refuses the VM itself.
     */
    public Optional<String> differenceFrom(CpuIdentity other, ServerName server, String cpu) {
        if (CpuLevel.named(cpu).filter(this::lacks).isPresent()) {
            return Optional.of("does not support the VM's CPU level " + cpu);
        }
        if (List.of("host", "max").contains(cpu) && !host.equals(other.host)) {
            return Optional.of(
                    "has other CPU features than %s, and cpu: %s requires identical CPUs (use cpu: auto)"
                            .formatted(server, cpu));
        }
        return new CpuIdentity(cpu, vendor, List.of(), tscKhz)
                .differenceFrom(
                        new CpuIdentity(cpu, other.vendor, List.of(), other.tscKhz), server);
    }

    private boolean lacks(CpuLevel needed) {
        return !host.isEmpty() && level.filter(own -> own.compareTo(needed) >= 0).isEmpty();
    }

    /** Returns why a guest running on {@code server} cannot continue on this CPU, as a clause. */
    public Optional<String> differenceFrom(CpuIdentity other, ServerName server) {
        boolean areKnown = !vendor.isEmpty() && !other.vendor.isEmpty();
        if (areKnown && !vendor.equals(other.vendor)) {
            return Optional.of(
                    "has CPU vendor %s but %s has %s, and the vendors must match"
                            .formatted(vendor, server, other.vendor));
        }
        if (!model.equals(other.model)) {
            return Optional.of(
                    "uses CPU model %s but %s uses %s, and the models must match (set belay.qemu.cpu to a model that both servers support)"
                            .formatted(model, server, other.model));
        }
        if (areKnown && !missing.equals(other.missing)) {
            var different =
                    Stream.concat(missing.stream(), other.missing.stream())
                            .filter(feature ->
                                    missing.contains(feature) != other.missing.contains(feature))
                            .collect(Collectors.joining(", "));
            return Optional.of(
                    "differs from %s in the CPU features %s, and the features must match (set belay.qemu.cpu to a model that both servers support)"
                            .formatted(server, different));
        }
        if (areKnown && !hasRateOf(other)) {
            return Optional.of(
                    "has a CPU clock rate (TSC) of %d kHz but %s has %d kHz, and the rates must match for lockstep, or if the target cannot scale its TSC (set the same tsc-frequency in belay.qemu.cpu on both servers)"
                            .formatted(tscKhz, server, other.tscKhz));
        }
        return Optional.empty();
    }
}
