package dev.belay.spec;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.input.Documents;
import dev.belay.input.Documents.Syntax;
import dev.belay.input.Fields;
import dev.belay.input.FileText.Unreadable;
import dev.belay.model.Fault;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reads VMs' specifications from JSON or YAML, strictly: what is not understood is refused, never
 * left out. All faults are told at once.
 */
public final class SpecParser {
    /** How many VMs can be made at once. */
    private static final int MOST_VMS = 50;

    private static final String EXPECTED = "fields like name and memoryMiB";

    private SpecParser() {}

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
    public record Malformed(String why) implements Result {}

    public record Invalid(List<Fault> faults) implements Result {
        public Invalid {
            faults = List.copyOf(faults);
        }
    }

    public static Result parse(String text, Syntax syntax) {
        try {
            var documents = Documents.read(text, syntax);
            var first = documents.getFirst();
            if (documents.size() > 1 || first.isArray()) {
                return several(flat(documents).toList());
            }
            return SpecReader.read(Documents.object(first, EXPECTED));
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
            try {
                Documents.object(nodes.get(i), EXPECTED);
            } catch (Unreadable e) {
                return new Malformed("list entry %d is invalid: %s".formatted(i + 1, e.why()));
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
}
