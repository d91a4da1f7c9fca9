package dev.belay.input;

import dev.belay.model.FieldError;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/**
 * Reads the fields of one JSON or YAML object by name, with strict type checks. Reading an invalid
 * field does not throw: it records an error and returns a placeholder, so that one pass finds all
 * errors. A null value counts as absent.
 */
public final class FieldReader {
    private final JsonNode node;
    private final String pathPrefix;
    private final List<FieldError> errors;
    private final Set<String> knownFields = new LinkedHashSet<>();

    public FieldReader(JsonNode node, String pathPrefix, List<FieldError> errors) {
        this.node = node;
        this.pathPrefix = pathPrefix;
        this.errors = errors;
    }

    /** Makes user input safe and short enough to quote in an error message. */
    public static String toDisplayText(String text) {
        return toDisplayText(text, 60);
    }

    public static String toDisplayText(String text, int maxLength) {
        var sanitized = PlainText.maskControlCharacters(InvisibleCharacters.makeVisible(text));
        return sanitized.length() <= maxLength
                ? sanitized
                : sanitized.substring(0, maxLength) + "…";
    }

    public void addError(String field, String reason) {
        errors.add(new FieldError(pathPrefix + field, reason));
    }

    public Optional<String> text(String field, int maxLength) {
        var value = get(field);
        if (value.isEmpty()) {
            return Optional.empty();
        }
        if (!value.get().isValueNode()) {
            addError(field, "expected text, but got " + DocumentParser.describeValue(value.get()));
            return Optional.empty();
        }
        var text = value.get().asString("");
        var controlChar = text.chars().filter(Character::isISOControl).findFirst();
        if (text.isBlank() || text.length() > maxLength || controlChar.isPresent()) {
            addError(
                    field,
                    text.isBlank()
                            ? "must not be empty (1 to %d characters)".formatted(maxLength)
                            : text.length() > maxLength
                                    ? "expected 1 to %d characters, but got %d"
                                            .formatted(maxLength, text.length())
                                    : "must be a single line without control characters, but got '%s'; %s"
                                            .formatted(
                                                    toDisplayText(text),
                                                    controlCharAdvice(controlChar.getAsInt())));
            return Optional.empty();
        }
        return Optional.of(text);
    }

    private static String controlCharAdvice(int controlChar) {
        return controlChar == '\n'
                ? "to wrap a value over several lines in YAML, use > instead of |"
                : "remove the character U+%04X".formatted(controlChar);
    }

    public Optional<String> multilineText(String field, int maxLength) {
        return get(field)
                .filter(value -> {
                    var problem = findMultilineTextError(value, maxLength);
                    problem.ifPresent(reason -> addError(field, reason));
                    return problem.isEmpty();
                })
                .map(JsonNode::asString);
    }

    private static Optional<String> findMultilineTextError(JsonNode value, int maxLength) {
        if (!value.isValueNode()) {
            return Optional.of(
                    "expected text, but got %s; use | and indent the text on the following lines"
                            .formatted(DocumentParser.describeValue(value)));
        }
        var text = value.asString("");
        if (text.isBlank() || text.length() > maxLength) {
            return Optional.of(
                    "expected 1 to %d characters, but got %d"
                            .formatted(maxLength, text.isBlank() ? 0 : text.length()));
        }
        return text.chars()
                .filter(c -> Character.isISOControl(c) && "\n\r\t".indexOf(c) < 0)
                .mapToObj(FieldReader::controlCharAdvice)
                .findFirst();
    }

    /**
     * Reads text that must pass a validator.
     *
     * @param expected describes the valid format in the error message
     */
    public Optional<String> text(
            String field, int maxLength, String expected, Function<String, Boolean> validator) {
        return text(field, maxLength)
                .filter(text -> {
                    boolean isValid = validator.apply(text);
                    if (!isValid) {
                        addError(
                                field,
                                "expected %s, but got '%s'"
                                        .formatted(expected, toDisplayText(text)));
                    }
                    return isValid;
                });
    }

    /**
     * Unwraps the value of a required field, and records an error if the field is missing. Returns
     * an empty string if the field is missing or invalid.
     */
    public String required(String field, Optional<String> value, String expected) {
        if (value.isEmpty() && get(field).isEmpty()) {
            addError(field, "missing; expected " + expected);
        }
        return value.orElse("");
    }

    public int number(String field, int min, int max, Optional<Integer> defaultValue) {
        var expected = "a whole number from %d to %d".formatted(min, max);
        return number(field, min, max, defaultValue, expected, Amounts::parseInteger);
    }

    /** Reads a size such as {@code 2G} and returns it in MiB. A number without a unit is in MiB. */
    public int mebibytes(String field, int min, int max, Optional<Integer> defaultValue) {
        var expected = "a whole number from %d to %d, or a size like 2G".formatted(min, max);
        return number(field, min, max, defaultValue, expected, Amounts::parseMebibytes);
    }

    private int number(
            String field,
            int min,
            int max,
            Optional<Integer> defaultValue,
            String expected,
            Function<String, Optional<BigDecimal>> parser) {
        var value = get(field);
        if (value.isEmpty()) {
            if (defaultValue.isEmpty()) {
                addError(field, "missing; expected " + expected);
            }
            return defaultValue.orElse(min);
        }
        var number =
                value.filter(JsonNode::isValueNode)
                        .flatMap(node -> parser.apply(node.asString("")))
                        .filter(n -> n.compareTo(BigDecimal.valueOf(min)) >= 0)
                        .filter(n -> n.compareTo(BigDecimal.valueOf(max)) <= 0);
        if (number.isEmpty()) {
            addError(
                    field,
                    "expected %s, but got %s"
                            .formatted(expected, DocumentParser.describeValue(value.get())));
        }
        return number.map(BigDecimal::intValueExact).orElse(min);
    }

    public Optional<Boolean> flag(String field) {
        return has(field) ? Optional.of(flag(field, false)) : Optional.empty();
    }

    public boolean flag(String field, boolean defaultValue) {
        return text(field, 100)
                .map(text ->
                        switch (text.toLowerCase(Locale.ROOT)) {
                            case "true", "yes", "on" -> true;
                            case "false", "no", "off" -> false;
                            default -> {
                                addError(
                                        field,
                                        "expected true or false, but got '%s'"
                                                .formatted(toDisplayText(text)));
                                yield defaultValue;
                            }
                        })
                .orElse(defaultValue);
    }

    public <E extends Enum<E>> Optional<E> choice(String field, EnumChoice<E> choice) {
        return text(field, 100)
                .flatMap(text -> {
                    var constant = choice.parse(text.strip());
                    if (constant.isEmpty()) {
                        addError(
                                field,
                                "expected %s, but got '%s'"
                                        .formatted(choice.describeOptions(), toDisplayText(text)));
                    }
                    return constant;
                });
    }

    /** Reads a list. An element is skipped if {@code elementReader} returns empty for it. */
    public <T> List<T> list(
            String field, int maxEntries, Function<Element, Optional<T>> elementReader) {
        var value = get(field);
        if (value.isEmpty()) {
            return List.of();
        }
        if (!value.get().isArray()) {
            addError(
                    field,
                    "expected a list, but got "
                            + DocumentParser.describeValue(value.get())
                            + FieldAliases.wrongTypeHint(pathPrefix, field, value.get()));
            return List.of();
        }
        if (value.get().size() > maxEntries) {
            addError(
                    field,
                    "at most %d entries are allowed, but got %d"
                            .formatted(maxEntries, value.get().size()));
            return List.of();
        }
        var values = new ArrayList<T>();
        for (int i = 0; i < value.get().size(); i++) {
            elementReader
                    .apply(new Element(value.get().get(i), i, "%s[%d]".formatted(field, i)))
                    .ifPresent(values::add);
        }
        return values;
    }

    /** Reads a list, treating a single value as a list of one element. */
    public <T> List<T> oneOrMore(
            String field, int maxEntries, Function<Element, Optional<T>> elementReader) {
        return get(field)
                .filter(JsonNode::isValueNode)
                .map(value -> elementReader.apply(new Element(value, 0, field)).stream().toList())
                .orElseGet(() -> list(field, maxEntries, elementReader));
    }

    public boolean isEmptyText(String field) {
        return get(field).filter(value -> "".equals(value.stringValue(null))).isPresent();
    }

    public boolean isMissingOrEmptyList(String field) {
        return node.path(field).isEmpty();
    }

    /**
     * An element of a list field.
     *
     * @param field the element's name in error messages, such as {@code disks[0]}
     */
    public record Element(JsonNode node, int index, String field) {}

    /**
     * Returns a reader for a list element. If the element is not an object, adds an error and
     * returns empty.
     */
    public Optional<FieldReader> object(Element element) {
        return object(element.field(), element.node());
    }

    public Optional<FieldReader> object(String field) {
        return get(field).flatMap(value -> object(field, value));
    }

    private Optional<FieldReader> object(String field, JsonNode value) {
        if (value.isObject()) {
            return Optional.of(new FieldReader(value, pathPrefix + field + ".", errors));
        }
        addError(
                field,
                "expected an object, but got "
                        + DocumentParser.describeValue(value)
                        + FieldAliases.wrongTypeHint(pathPrefix, field, value));
        return Optional.empty();
    }

    /** Returns whether an error was recorded for the field or for any of its list elements. */
    public boolean hasError(String field) {
        return errors.stream()
                .map(FieldError::field)
                .anyMatch(name ->
                        name.equals(pathPrefix + field)
                                || name.startsWith(pathPrefix + field + "["));
    }

    public boolean has(String field) {
        return get(field).isPresent();
    }

    /** Adds an error for every field that has not been read. Call this after reading all fields. */
    public void rejectUnknownFields() {
        rejectUnknownFields(Set.of());
    }

    public void rejectUnknownFields(Set<String> ignoredFields) {
        var section = FieldAliases.Section.of(pathPrefix);
        // The valid fields are listed only in the first error for each kind of object.
        var validFieldsHint = "; valid fields: " + String.join(", ", knownFields);
        for (var property : node.properties()) {
            var name = property.getKey();
            if (knownFields.contains(name) || ignoredFields.contains(name)) {
                continue;
            }
            var advice =
                    YamlTypos.diagnoseToken(name)
                            .or(() -> FieldAliases.errorWithAdvice(name, knownFields));
            if (advice.isPresent()) {
                addError(toDisplayText(name), advice.get());
                continue;
            }
            var intendedField =
                    FieldAliases.findIntendedField(section, name, knownFields, node)
                            .filter(knownFields::contains);
            if (intendedField.isPresent()) {
                if (!has(intendedField.get())) {
                    // Do not also report the intended field as missing: one mistake should cause
                    // only one error.
                    errors.removeIf(error -> isMissingFieldError(error, intendedField.get()));
                }
                addError(
                        toDisplayText(name),
                        "unknown field; "
                                + FieldAliases.suggestReplacement(
                                        section, intendedField.get(), name, node));
            } else {
                boolean hintAlreadyShown =
                        errors.stream().anyMatch(error -> error.reason().endsWith(validFieldsHint));
                addError(
                        toDisplayText(name),
                        "unknown field" + (hintAlreadyShown ? "" : validFieldsHint));
            }
        }
    }

    /**
     * Returns whether an error reports {@code field} as missing. A disk needs an "image" or a
     * "sizeMiB". If both are missing, the error names only "sizeMiB" but counts for both.
     */
    private boolean isMissingFieldError(FieldError error, String field) {
        return error.field().equals(pathPrefix + field)
                || (field.equals("image")
                        && !has("sizeMiB")
                        && error.field().equals(pathPrefix + "sizeMiB"));
    }

    /** Returns the field's value, and marks the field as known for {@link #rejectUnknownFields}. */
    private Optional<JsonNode> get(String field) {
        knownFields.add(field);
        return Optional.ofNullable(node.get(field)).filter(value -> !value.isNull());
    }

    /** Like {@link #text}, but an error never quotes the value. */
    public Optional<String> secret(String field, int maxLength) {
        return get(field)
                .filter(value -> {
                    var text = value.asString("");
                    boolean isValid =
                            !text.isBlank()
                                    && text.length() <= maxLength
                                    && text.chars().noneMatch(Character::isISOControl);
                    if (!isValid) {
                        addError(
                                field,
                                "expected one line of 1 to %d characters".formatted(maxLength));
                    }
                    return isValid;
                })
                .map(JsonNode::asString);
    }
}
