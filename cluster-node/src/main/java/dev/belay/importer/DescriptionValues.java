package dev.belay.importer;

import static java.util.stream.Collectors.joining;

import dev.belay.input.FieldReader;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses and quotes individual values from another hypervisor's VM description. The values are
 * untrusted and may be of any length.
 */
final class DescriptionValues {
    static final long MIB = 1024 * 1024;
    static final String REMEDY_EXPORT_AGAIN = "Export or copy the VM again.";
    static final String REMEDY_FIX_DESCRIPTION = "Correct the description, or export the VM again.";

    private static final int MAX_LIST_ITEMS = 12;
    private static final Pattern NUMBER = Pattern.compile("[0-9]{1,18}");
    private static final Pattern UUID_HEX = Pattern.compile("[0-9a-f]{32}");

    private DescriptionValues() {}

    static String truncate(String text, int maxLength) {
        return text.length() <= maxLength ? text : text.substring(0, maxLength);
    }

    /**
     * Formats text for a message. The text is truncated first, so that the cost does not depend on
     * its length.
     */
    static String toDisplayText(String text, int maxLength) {
        return FieldReader.toDisplayText(truncate(text, maxLength + 1), maxLength);
    }

    static String quote(String text) {
        return "'" + toDisplayText(text, 60) + "'";
    }

    static String quoteList(Collection<String> texts) {
        return texts.stream()
                        .limit(MAX_LIST_ITEMS)
                        .map(DescriptionValues::quote)
                        .collect(joining(", "))
                + (texts.size() > MAX_LIST_ITEMS
                        ? " and " + (texts.size() - MAX_LIST_ITEMS) + " more"
                        : "");
    }

    /** Truncates the text and converts it to lowercase, for comparison with keywords. */
    static String normalize(String text) {
        return truncate(text, 300).toLowerCase(Locale.ROOT);
    }

    static String firstNonEmpty(String... texts) {
        return Stream.of(texts).filter(text -> !text.isEmpty()).findFirst().orElse("");
    }

    /** Returns the last part of a Unix or Windows path. */
    static String fileName(String path) {
        var tail = path.substring(Math.max(0, path.length() - 300));
        return tail.substring(Math.max(tail.lastIndexOf('/'), tail.lastIndexOf('\\')) + 1);
    }

    static String extension(String path) {
        var name = normalize(fileName(path));
        return name.contains(".") ? name.substring(name.lastIndexOf('.') + 1) : "";
    }

    static boolean isTrue(String text) {
        return switch (normalize(text)) {
            case "true", "yes", "on", "1" -> true;
            default -> false;
        };
    }

    /**
     * Parses a Boolean setting and rejects unknown values. Guessing could give the guest the wrong
     * hardware.
     */
    static boolean parseFlag(String text, String setting) {
        return isTrue(
                requireEmptyOrOneOf(
                        normalize(text),
                        setting,
                        "true",
                        "false",
                        "yes",
                        "no",
                        "on",
                        "off",
                        "1",
                        "0"));
    }

    static String requireEmptyOrOneOf(String text, String setting, String... allowed) {
        if (!text.isEmpty() && !List.of(allowed).contains(text)) {
            throw new ImportException(
                    "The description has an unknown value for %s: %s."
                            .formatted(setting, quote(text)),
                    "Change it to one of: %s.".formatted(String.join(", ", allowed)));
        }
        return text;
    }

    static boolean isFalse(String text) {
        return !text.isEmpty() && !isTrue(text);
    }

    static Optional<Long> parseNumber(String text) {
        return NUMBER.matcher(text).matches()
                ? Optional.of(Long.parseLong(text))
                : Optional.empty();
    }

    /**
     * Parses a positive number and multiplies it by the unit.
     *
     * @param label the name of the value in error messages, such as {@code memory size}
     */
    static long parseAmount(String text, long unit, String label) {
        if (text.isEmpty()) {
            throw new ImportException(
                    "The description gives no " + label + ".", REMEDY_FIX_DESCRIPTION);
        }
        return parseNumber(text)
                        .filter(count -> count > 0 && count <= Long.MAX_VALUE / unit)
                        .orElseThrow(() -> invalidValue(label, text))
                * unit;
    }

    static ImportException invalidValue(String label, String text) {
        return new ImportException(
                "The description has an invalid %s: %s.".formatted(label, quote(text)),
                REMEDY_FIX_DESCRIPTION);
    }

    /**
     * Parses a UUID, accepting braces and VMware's space-separated bytes. An all-zero UUID counts
     * as absent.
     */
    static Optional<String> parseUuid(String text) {
        return Optional.of(normalize(text).replaceAll("[-{} ]", ""))
                .filter(hex -> UUID_HEX.matcher(hex).matches() && !hex.equals("0".repeat(32)))
                .map(hex -> hex.replaceFirst("(.{8})(.{4})(.{4})(.{4})", "$1-$2-$3-$4-"));
    }
}
