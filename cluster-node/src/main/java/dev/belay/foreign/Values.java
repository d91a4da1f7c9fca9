package dev.belay.foreign;

import dev.belay.input.Fields;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reads and quotes single values of a description, which may be of any length. */
final class Values {
    static final long MIB = 1024 * 1024;
    static final String EXPORT_AGAIN = "Export or copy the VM again.";
    static final String CORRECT_IT = "Correct the description, or export the VM again.";

    private static final int MAX_LISTED = 12;
    private static final Pattern NUMBER = Pattern.compile("[0-9]{1,18}");
    private static final Pattern HEX = Pattern.compile("[0-9a-f]{32}");

    private Values() {}

    static String cut(String text, int length) {
        return text.length() <= length ? text : text.substring(0, length);
    }

    /** Shortens the text first, so that the cost does not depend on its length. */
    static String shown(String text, int length) {
        return Fields.shown(cut(text, length + 1), length);
    }

    static String quoted(String text) {
        return "'" + shown(text, 60) + "'";
    }

    static String listed(Collection<String> texts) {
        return texts.stream()
                        .limit(MAX_LISTED)
                        .map(Values::quoted)
                        .collect(Collectors.joining(", "))
                + (texts.size() > MAX_LISTED
                        ? " and " + (texts.size() - MAX_LISTED) + " more"
                        : "");
    }

    /** Returns the start of the text in lowercase, for comparison with keywords. */
    static String keyword(String text) {
        return cut(text, 300).toLowerCase(Locale.ROOT);
    }

    /** Returns the first text that is not empty, or empty text. */
    static String first(String... texts) {
        return Stream.of(texts).filter(text -> !text.isEmpty()).findFirst().orElse("");
    }

    /** Returns the last part of a Unix or Windows path. */
    static String fileName(String path) {
        var end = path.substring(Math.max(0, path.length() - 300));
        return end.substring(Math.max(end.lastIndexOf('/'), end.lastIndexOf('\\')) + 1);
    }

    static String extension(String path) {
        var name = keyword(fileName(path));
        return name.contains(".") ? name.substring(name.lastIndexOf('.') + 1) : "";
    }

    static boolean isTrue(String text) {
        return switch (keyword(text)) {
            case "true", "yes", "on", "1" -> true;
            default -> false;
        };
    }

    /** Reads a switch that decides the guest's hardware, so an unknown value is refused. */
    static boolean flag(String text, String setting) {
        return isTrue(
                oneOf(keyword(text), setting, "true", "false", "yes", "no", "on", "off", "1", "0"));
    }

    /** Returns the text if it is empty or known, and refuses anything else. */
    static String oneOf(String text, String setting, String... known) {
        if (!text.isEmpty() && !List.of(known).contains(text)) {
            throw new ImportException(
                    "The description has an unknown value for %s: %s."
                            .formatted(setting, quoted(text)),
                    "Change it to one of: %s.".formatted(String.join(", ", known)));
        }
        return text;
    }

    static boolean isFalse(String text) {
        return !text.isEmpty() && !isTrue(text);
    }

    static Optional<Long> number(String text) {
        return NUMBER.matcher(text).matches()
                ? Optional.of(Long.parseLong(text))
                : Optional.empty();
    }

    /**
     * Returns a positive number times its unit, and refuses anything else.
     *
     * @param what names the value in the refusal, such as {@code memory size}
     */
    static long amount(String text, long unit, String what) {
        if (text.isEmpty()) {
            throw new ImportException("The description gives no " + what + ".", CORRECT_IT);
        }
        return number(text)
                        .filter(count -> count > 0 && count <= Long.MAX_VALUE / unit)
                        .orElseThrow(() -> invalid(what, text))
                * unit;
    }

    static ImportException invalid(String what, String text) {
        return new ImportException(
                "The description has an invalid %s: %s.".formatted(what, quoted(text)), CORRECT_IT);
    }

    /** Accepts braces and VMware's spaced bytes. A UUID of zeros means that there is none. */
    static Optional<String> uuid(String text) {
        return Optional.of(keyword(text).replaceAll("[-{} ]", ""))
                .filter(hex -> HEX.matcher(hex).matches() && !hex.equals("0".repeat(32)))
                .map(hex -> hex.replaceFirst("(.{8})(.{4})(.{4})(.{4})", "$1-$2-$3-$4-"));
    }
}
