package dev.belay.spec;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.input.Documents;
import dev.belay.input.Fields;
import dev.belay.input.FileText.Unreadable;
import dev.belay.input.ForeignFormats;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Reads VMs' specifications from JSON or YAML, strictly: what is not understood is refused, never
 * left out. All faults are told at once.
 */
public final class SpecParser {
    /** How many VMs can be made at once. */
    private static final int MOST_VMS = 50;

    private static final String EXPECTED = "fields like name and memoryMiB";
    private static final Pattern NUMBER = Pattern.compile("[+-]?[0-9]+(\\.[0-9]+)?");

    private SpecParser() {}

    public enum Syntax {
        JSON,
        YAML
    }

    /** What became of a text. */
    public sealed interface Result {}

    public record Parsed(VmSpec spec) implements Result {}

    /** The text had several documents, or a list, whatever its length. */
    public record Several(List<VmSpec> specs) implements Result {
        public Several {
            specs = List.copyOf(specs);
        }
    }

    /** The text is no object at all; {@code why} is a lowercase clause. */
    public record Malformed(String why) implements Result, Read {}

    /** What a text is before it is understood. */
    public sealed interface Read {}

    public record Tree(JsonNode node) implements Read {}

    public record Invalid(List<Fault> faults) implements Result {
        public Invalid {
            faults = List.copyOf(faults);
        }
    }

    /**
     * @param field like {@code disks[0].path}; of one of several VMs, with its name in front
     * @param why what is allowed and what came instead
     */
    public record Fault(String field, String why) {}

    public static Result parse(String text, Syntax syntax) {
        try {
            var documents = Documents.read(text, syntax);
            var first = documents.getFirst();
            if (documents.size() > 1 || first.isArray()) {
                return several(flat(documents).toList());
            }
            return switch (object(first, EXPECTED)) {
                case Tree(var node) -> SpecReader.read(node);
                case Malformed malformed -> malformed;
            };
        } catch (Unreadable e) {
            return new Malformed(e.why());
        }
    }

    /** The objects in a text, be they one, a list or several documents; none if it is malformed. */
    public static Stream<JsonNode> objects(String text, Syntax syntax) {
        try {
            return flat(Documents.read(text, syntax)).filter(JsonNode::isObject);
        } catch (Unreadable e) {
            return Stream.empty();
        }
    }

    private static Stream<JsonNode> flat(List<JsonNode> documents) {
        return documents.stream()
                .flatMap(tree -> tree.isArray() ? tree.valueStream() : Stream.of(tree));
    }

    private static Result several(List<JsonNode> nodes) {
        if (nodes.isEmpty()) {
            return new Malformed("the list contains no VMs");
        }
        if (nodes.size() > MOST_VMS) {
            return new Malformed(
                    "found %d VMs, but at most %d can be created per request"
                            .formatted(nodes.size(), MOST_VMS));
        }
        var specs = new ArrayList<VmSpec>();
        var faults = new ArrayList<Fault>();
        var names = new HashSet<String>();
        for (int i = 0; i < nodes.size(); i++) {
            if (object(nodes.get(i), EXPECTED) instanceof Malformed(var why)) {
                return new Malformed("list entry %d is invalid: %s".formatted(i + 1, why));
            }
            var name = Fields.shown(nodes.get(i).path("name").asText("#" + (i + 1)));
            switch (SpecReader.read(nodes.get(i))) {
                case Parsed(var spec) -> specs.add(spec);
                case Invalid(var found) ->
                        found.forEach(fault ->
                                faults.add(new Fault(name + "." + fault.field(), fault.why())));
                case Several _, Malformed _ ->
                        throw new IllegalStateException("Unexpected parse result for a single VM");
            }
            if (!names.add(name)) {
                faults.add(
                        new Fault(
                                name + ".name",
                                "must be unique, but two VMs in this request have this name"));
            }
        }
        return faults.isEmpty() ? new Several(specs) : new Invalid(faults);
    }

    public static Read tree(String text, Syntax syntax, String expected) {
        try {
            var documents = Documents.read(text, syntax);
            return documents.size() == 1
                    ? object(documents.getFirst(), expected)
                    : new Malformed(
                            "found %d documents instead of one".formatted(documents.size()));
        } catch (Unreadable e) {
            return new Malformed(e.why());
        }
    }

    private static Read object(JsonNode node, String expected) {
        if (!node.isObject()) {
            return new Malformed(
                    "found %s instead of an object with %s".formatted(kind(node), expected));
        }
        return ForeignFormats.told(node).<Read>map(Malformed::new).orElseGet(() -> new Tree(node));
    }

    /** What a value is, in words. It makes no difference whether a number has quotes. */
    public static String kind(JsonNode node) {
        var text = Fields.shown(node.asText());
        return switch (node.getNodeType()) {
            case ARRAY -> "a list";
            case OBJECT, POJO -> "an object";
            case BOOLEAN -> "the value " + text;
            case NUMBER -> "the number " + text;
            case STRING ->
                    NUMBER.matcher(text).matches()
                            ? "the number " + text
                            : "the text '" + text + "'";
            case NULL -> "null";
            case MISSING, BINARY -> "nothing";
        };
    }
}
