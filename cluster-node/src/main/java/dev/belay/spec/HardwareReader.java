package dev.belay.spec;

import dev.belay.input.FieldReader;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.CpuLevel;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import java.time.ZoneId;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads the {@link Hardware} settings from a VM specification. */
final class HardwareReader {
    private static final Pattern UUID_PATTERN =
            Pattern.compile("(?i)auto|none|\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");

    /** Excludes commas, which would allow injecting other QEMU options. */
    private static final Pattern CPU_MODEL_PATTERN =
            Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,63}");

    private static final String CPU_FLAG_SEPARATOR_REGEX = ", ?\\+";

    private static final Set<String> TIME_ZONES = ZoneId.getAvailableZoneIds();

    private HardwareReader() {}

    static Hardware read(FieldReader vmFields, GuestOs guestOs) {
        var cpu =
                vmFields.text(
                        "cpu",
                        400,
                        "auto, x86-64-v2, x86-64-v3, host, a QEMU CPU model such as EPYC, or none (the server's setting); set the number of CPUs with cpus",
                        text -> isValidCpuModel(text.split(CPU_FLAG_SEPARATOR_REGEX, -1)[0]));
        var modelAndFlags =
                cpu.map(text -> List.of(text.split(CPU_FLAG_SEPARATOR_REGEX, -1)))
                        .orElse(List.of());
        var timeZone =
                vmFields.text(
                        "timeZone",
                        100,
                        "a time zone such as America/New_York",
                        TIME_ZONES::contains);
        if (timeZone.isPresent() && guestOs != GuestOs.WINDOWS) {
            vmFields.addError(
                    "timeZone",
                    "requires system: windows, because other guests keep their hardware clock in UTC");
        }
        return new Hardware(
                modelAndFlags.stream().findFirst(),
                readUuid(vmFields, "uuid"),
                vmFields.flag("rng"),
                vmFields.flag("tpm"),
                readUuid(vmFields, "generationId"),
                timeZone,
                readCpuFlags(vmFields, modelAndFlags.stream().skip(1).toList()),
                vmFields.flag("hotplug"),
                Optional.of(vmFields.number("maxCpus", 1, SpecReader.MAX_CPUS, Optional.of(1)))
                        .filter(_ -> vmFields.has("maxCpus")));
    }

    /**
     * Reads {@code cpuFlags}, and appends any inline flags from the {@code cpu} field, as in {@code
     * EPYC,+ibpb}.
     */
    private static Optional<List<String>> readCpuFlags(
            FieldReader vmFields, List<String> inlineFlags) {
        if (!vmFields.has("cpuFlags") && inlineFlags.isEmpty()) {
            return Optional.empty();
        }
        var listedFlags =
                vmFields.has("cpuFlags")
                        ? vmFields.oneOrMore(
                                "cpuFlags",
                                CpuFlags.ALL.size() + 1,
                                element ->
                                        parseCpuFlag(
                                                vmFields,
                                                element.field(),
                                                element.node().asString("")))
                        : List.of(Hardware.AUTO);
        return Optional.of(
                Stream.concat(
                                listedFlags.stream(),
                                inlineFlags.stream()
                                        .flatMap(text ->
                                                parseCpuFlag(vmFields, "cpu", text).stream()))
                        .toList());
    }

    private static Optional<String> parseCpuFlag(FieldReader vmFields, String field, String text) {
        var name = text.replaceFirst("^\\+", "").replace('_', '-');
        if (name.equals(Hardware.AUTO) || CpuFlags.ALL.contains(name)) {
            return Optional.of(name);
        }
        if (!name.equals(Hardware.NONE)) {
            vmFields.addError(
                    field,
                    "unsupported CPU flag '%s'; expected auto, none or any of %s"
                            .formatted(
                                    FieldReader.toDisplayText(text),
                                    String.join(", ", CpuFlags.ALL)));
        }
        return Optional.empty();
    }

    private static boolean isValidCpuModel(String text) {
        return text.startsWith("x86-64")
                ? CpuLevel.fromName(text).isPresent()
                : CPU_MODEL_PATTERN.matcher(text).matches() && !text.matches("\\d{1,2}|help");
    }

    private static Optional<String> readUuid(FieldReader vmFields, String field) {
        return vmFields.text(
                        field,
                        100,
                        "auto, none or a UUID such as 564d6c27-96ea-1207-6f0b-b11d81469b0b",
                        text -> UUID_PATTERN.matcher(text).matches())
                .map(text -> text.toLowerCase(Locale.ROOT));
    }
}
