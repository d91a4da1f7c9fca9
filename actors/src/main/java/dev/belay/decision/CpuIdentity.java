package dev.belay.decision;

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
 */
public record CpuIdentity(String model, String vendor, List<String> missing, long tscKhz) {
    /** Each boot measures the rate anew. KVM, too, treats rates this close as equal. */
    private static final long TOLERANCE_PPM = 250;

    private static final Pattern DETAILS =
            Pattern.compile("; vendor ([^;]+)(?:; missing ([^;]+))?(?:; TSC (\\d{1,9}) kHz)?$");

    public CpuIdentity {
        missing = missing.stream().sorted().distinct().toList();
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
                details.group(3) == null ? 0 : Long.parseLong(details.group(3)));
    }

    public String text() {
        return vendor.isEmpty()
                ? model
                : model
                        + "; vendor "
                        + vendor
                        + (missing.isEmpty() ? "" : "; missing " + String.join(" ", missing))
                        + (tscKhz == 0 ? "" : "; TSC " + tscKhz + " kHz");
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
        if (areKnown
                && Math.abs(tscKhz - other.tscKhz) * 1_000_000
                        > TOLERANCE_PPM * Math.min(tscKhz, other.tscKhz)) {
            return Optional.of(
                    "has a CPU clock rate (TSC) of %d kHz but %s has %d kHz, and the rates must match (set the same tsc-frequency in belay.qemu.cpu on both servers)"
                            .formatted(tscKhz, server, other.tscKhz));
        }
        return Optional.empty();
    }
}
