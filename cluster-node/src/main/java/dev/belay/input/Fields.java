package dev.belay.input;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.Fault;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * The fields of one object, read by name and strictly by type. Faults go to a list, and a
 * placeholder comes back, so that reading goes on. Null counts as absent.
 */
public final class Fields {
    private final JsonNode node;
    private final String path;
    private final List<Fault> faults;
    private final Set<String> known = new LinkedHashSet<>();

    public Fields(JsonNode node, String path, List<Fault> faults) {
        this.node = node;
        this.path = path;
        this.faults = faults;
    }

    public static String shown(String text) {
        return shown(text, 60);
    }

    public static String shown(String text, int most) {
        var clean = PlainText.marked(UnicodeSpaces.shown(text));
        return clean.length() <= most ? clean : clean.substring(0, most) + "…";
    }

    public void fault(String field, String why) {
        faults.add(new Fault(path + field, why));
    }

    public Optional<String> text(String field, int most) {
        var value = get(field);
        if (value.isEmpty()) {
            return Optional.empty();
        }
        if (!value.get().isValueNode()) {
            fault(field, "expected text, but got " + Documents.kind(value.get()));
            return Optional.empty();
        }
        var text = value.get().asText();
        var control = text.chars().filter(Character::isISOControl).findFirst();
        if (text.isBlank() || text.length() > most || control.isPresent()) {
            fault(
                    field,
                    text.isBlank()
                            ? "must not be empty (1 to %d characters)".formatted(most)
                            : text.length() > most
                                    ? "expected 1 to %d characters, but got %d"
                                            .formatted(most, text.length())
                                    : "must be a single line without control characters, but got '%s'; %s"
                                            .formatted(shown(text), remedy(control.getAsInt())));
            return Optional.empty();
        }
        return Optional.of(text);
    }

    private static String remedy(int control) {
        return control == '\n'
                ? "to wrap a value over several lines in YAML, use > instead of |"
                : "remove the character U+%04X".formatted(control);
    }

    /** A text of any number of lines. */
    public Optional<String> lines(String field, int most) {
        return get(field)
                .filter(value -> {
                    var wrong = whyNoLines(value, most);
                    wrong.ifPresent(why -> fault(field, why));
                    return wrong.isEmpty();
                })
                .map(JsonNode::asText);
    }

    private static Optional<String> whyNoLines(JsonNode value, int most) {
        if (!value.isValueNode()) {
            return Optional.of(
                    "expected text, but got %s; use | and indent the text on the following lines"
                            .formatted(Documents.kind(value)));
        }
        var text = value.asText();
        if (text.isBlank() || text.length() > most) {
            return Optional.of(
                    "expected 1 to %d characters, but got %d"
                            .formatted(most, text.isBlank() ? 0 : text.length()));
        }
        return text.chars()
                .filter(letter -> Character.isISOControl(letter) && "\n\r\t".indexOf(letter) < 0)
                .mapToObj(Fields::remedy)
                .findFirst();
    }

    /** A text that must have a certain form; {@code form} says which, for people. */
    public Optional<String> text(
            String field, int most, String form, Function<String, Boolean> legal) {
        return text(field, most)
                .filter(text -> {
                    boolean ok = legal.apply(text);
                    if (!ok) {
                        fault(field, "expected %s, but got '%s'".formatted(form, shown(text)));
                    }
                    return ok;
                });
    }

    /**
     * The value, or an empty text if there is none. Then a fault was told, here or when it was
     * read.
     */
    public String required(String field, Optional<String> value, String form) {
        if (value.isEmpty() && get(field).isEmpty()) {
            fault(field, "missing; expected " + form);
        }
        return value.orElse("");
    }

    public int number(String field, int least, int most, Optional<Integer> otherwise) {
        var form = "a whole number from %d to %d".formatted(least, most);
        return number(field, least, most, otherwise, form, Amounts::whole);
    }

    /** A size, written with a unit or in MiB. */
    public int mebibytes(String field, int least, int most, Optional<Integer> otherwise) {
        var form = "a whole number from %d to %d, or a size like 2G".formatted(least, most);
        return number(field, least, most, otherwise, form, Amounts::mebibytes);
    }

    private int number(
            String field,
            int least,
            int most,
            Optional<Integer> otherwise,
            String form,
            Function<String, Optional<BigDecimal>> reader) {
        var value = get(field);
        if (value.isEmpty()) {
            if (otherwise.isEmpty()) {
                fault(field, "missing; expected " + form);
            }
            return otherwise.orElse(least);
        }
        var number =
                value.filter(JsonNode::isValueNode)
                        .flatMap(node -> reader.apply(node.asText()))
                        .filter(n -> n.compareTo(BigDecimal.valueOf(least)) >= 0)
                        .filter(n -> n.compareTo(BigDecimal.valueOf(most)) <= 0);
        if (number.isEmpty()) {
            fault(field, "expected %s, but got %s".formatted(form, Documents.kind(value.get())));
        }
        return number.map(BigDecimal::intValueExact).orElse(least);
    }

    /** Reads a flag that has no default. */
    public Optional<Boolean> flag(String field) {
        return has(field) ? Optional.of(flag(field, false)) : Optional.empty();
    }

    /** True or false, as YAML writes them or as people do. */
    public boolean flag(String field, boolean otherwise) {
        return text(field, 100)
                .map(text ->
                        switch (text.toLowerCase(Locale.ROOT)) {
                            case "true", "yes", "on" -> true;
                            case "false", "no", "off" -> false;
                            default -> {
                                fault(
                                        field,
                                        "expected true or false, but got '%s'"
                                                .formatted(shown(text)));
                                yield otherwise;
                            }
                        })
                .orElse(otherwise);
    }

    public <E extends Enum<E>> Optional<E> choice(String field, Choice<E> choice) {
        return text(field, 100)
                .flatMap(text -> {
                    var found = choice.of(text.strip());
                    if (found.isEmpty()) {
                        fault(
                                field,
                                "expected %s, but got '%s'"
                                        .formatted(choice.expected(), shown(text)));
                    }
                    return found;
                });
    }

    /** A list, each element with its own path. */
    public <T> List<T> list(String field, int most, Function<Element, Optional<T>> reader) {
        var value = get(field);
        if (value.isEmpty()) {
            return List.of();
        }
        if (!value.get().isArray()) {
            fault(
                    field,
                    "expected a list, but got "
                            + Documents.kind(value.get())
                            + FieldAliases.hint(path, field, value.get()));
            return List.of();
        }
        if (value.get().size() > most) {
            fault(
                    field,
                    "at most %d entries are allowed, but got %d"
                            .formatted(most, value.get().size()));
            return List.of();
        }
        var all = new ArrayList<T>();
        for (int i = 0; i < value.get().size(); i++) {
            reader.apply(new Element(value.get().get(i), i, "%s[%d]".formatted(field, i)))
                    .ifPresent(all::add);
        }
        return all;
    }

    /** Reads a list for which a single value may stand. */
    public <T> List<T> oneOrMore(String field, int most, Function<Element, Optional<T>> reader) {
        return get(field)
                .filter(JsonNode::isValueNode)
                .map(value -> reader.apply(new Element(value, 0, field)).stream().toList())
                .orElseGet(() -> list(field, most, reader));
    }

    public boolean isEmptyText(String field) {
        return get(field).filter(value -> "".equals(value.textValue())).isPresent();
    }

    /** Whether a list is missing or has no elements. */
    public boolean isEmpty(String field) {
        return node.path(field).isEmpty();
    }

    /** An element of one of this object's lists. */
    public record Element(JsonNode node, int index, String field) {}

    /** The fields of an element; empty, and a fault, when it is no object. */
    public Optional<Fields> object(Element element) {
        return object(element.field(), element.node());
    }

    public Optional<Fields> object(String field) {
        return get(field).flatMap(value -> object(field, value));
    }

    private Optional<Fields> object(String field, JsonNode value) {
        if (value.isObject()) {
            return Optional.of(new Fields(value, path + field + ".", faults));
        }
        fault(
                field,
                "expected an object, but got "
                        + Documents.kind(value)
                        + FieldAliases.hint(path, field, value));
        return Optional.empty();
    }

    /** Whether something is wrong with a field, or with an element of its list. */
    public boolean faulty(String field) {
        return faults.stream()
                .map(Fault::field)
                .anyMatch(name -> name.equals(path + field) || name.startsWith(path + field + "["));
    }

    public boolean has(String field) {
        return get(field).isPresent();
    }

    /** Names every field that nobody asked for. Call last. */
    public void refuseOthers() {
        refuseOthers(Set.of());
    }

    /**
     * @param passedOver other fields that are unknown, too, but do no harm
     */
    public void refuseOthers(Set<String> passedOver) {
        var place = FieldAliases.Place.of(path);
        // This is told once for all unknown fields, and for all objects of this kind.
        var allowed = "; valid fields: " + String.join(", ", known);
        for (var property : node.properties()) {
            var name = property.getKey();
            if (known.contains(name) || passedOver.contains(name)) {
                continue;
            }
            var slip = YamlTypos.inWord(name).or(() -> FieldAliases.advice(name, known));
            if (slip.isPresent()) {
                fault(shown(name), slip.get());
                continue;
            }
            var ours = FieldAliases.ours(place, name, known, node).filter(known::contains);
            if (ours.isPresent()) {
                if (!has(ours.get())) {
                    // That it is missing was told before, and is the same fault.
                    faults.removeIf(fault -> isMissing(fault, ours.get()));
                }
                fault(
                        shown(name),
                        "unknown field; " + FieldAliases.written(place, ours.get(), name, node));
            } else {
                boolean told = faults.stream().anyMatch(fault -> fault.why().endsWith(allowed));
                fault(shown(name), "unknown field" + (told ? "" : allowed));
            }
        }
    }

    private boolean isMissing(Fault fault, String field) {
        return fault.field().equals(path + field)
                || (field.equals("image")
                        && !has("sizeMiB")
                        && fault.field().equals(path + "sizeMiB"));
    }

    private Optional<JsonNode> get(String field) {
        known.add(field);
        return Optional.ofNullable(node.get(field)).filter(value -> !value.isNull());
    }
}
