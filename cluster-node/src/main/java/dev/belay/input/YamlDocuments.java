package dev.belay.input;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.input.FileText.Unreadable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.DumperOptions.ScalarStyle;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.composer.Composer;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;
import org.yaml.snakeyaml.parser.ParserImpl;
import org.yaml.snakeyaml.reader.ReaderException;
import org.yaml.snakeyaml.reader.StreamReader;
import org.yaml.snakeyaml.resolver.Resolver;

/**
 * Reads YAML as trees. A value stays the text that was typed, as only its reader knows what it
 * should be: otherwise {@code 01000} would be 512, and {@code no} no name.
 */
final class YamlDocuments {
    private static final JsonNodeFactory MAKE = JsonNodeFactory.instance;

    /**
     * So many nodes may there be with all aliases written out; without aliases a body holds far
     * fewer.
     */
    private static final int MOST_NODES = 20_000;

    /** A line of blanks alone means nothing, but YAML stumbles over a tab in it. */
    private static final Pattern BLANK_LINE = Pattern.compile("(?m)^[ \t]+$");

    private static final Pattern TAB_IN_FRONT = Pattern.compile("(?m)^ *\t");

    /** The line ends that YAML adds to a text of several lines. */
    private static final Pattern LAST_LINE_ENDS = Pattern.compile("\\n+$");

    private static final int MOST_DEPTH = 50;
    private static final Optional<String> NONE = Optional.empty();

    private int nodes;
    private int depth;

    private YamlDocuments() {}

    /** The documents that say something. */
    static List<JsonNode> read(String text) throws Unreadable {
        var clean = BLANK_LINE.matcher(text).replaceAll("");
        var options = new LoaderOptions();
        try {
            var composer =
                    new Composer(
                            new ParserImpl(new StreamReader(clean), options),
                            new Resolver(),
                            options);
            var all = new ArrayList<JsonNode>();
            while (composer.checkNode()) {
                var node = new YamlDocuments().tree(composer.getNode());
                var slip = node.isTextual() ? YamlTypos.missingBlank(clean) : NONE;
                if (slip.isPresent()) {
                    throw new Unreadable(slip.get());
                }
                if (!node.isNull()) {
                    all.add(node);
                }
            }
            return all;
        } catch (YAMLException e) {
            throw new Unreadable("invalid YAML: " + told(e, clean));
        }
    }

    private JsonNode tree(Node node) throws Unreadable {
        if (++nodes > MOST_NODES) {
            throw new Unreadable("the document is too large after expanding aliases (*name)");
        }
        if (node.getTag().getValue().startsWith("!")) {
            throw new Unreadable(
                    "line %d contains the unsupported tag %s"
                            .formatted(line(node), Fields.shown(node.getTag().getValue())));
        }
        if (++depth > MOST_DEPTH) {
            throw new Unreadable("line %d is nested too deeply".formatted(line(node)));
        }
        var tree = value(node);
        depth--;
        return tree;
    }

    private JsonNode value(Node node) throws Unreadable {
        return switch (node) {
            case ScalarNode scalar when isPlain(scalar) && scalar.getTag().equals(Tag.NULL) ->
                    MAKE.nullNode();
            case ScalarNode scalar -> MAKE.textNode(text(scalar));
            case SequenceNode list -> {
                var all = MAKE.arrayNode();
                for (var one : list.getValue()) {
                    all.add(tree(one));
                }
                yield all;
            }
            case MappingNode mapping -> object(mapping);
            default -> throw new Unreadable("unsupported syntax on line " + line(node));
        };
    }

    private ObjectNode object(MappingNode mapping) throws Unreadable {
        var merged = MAKE.objectNode();
        var own = MAKE.objectNode();
        var lines = new HashMap<String, Integer>();
        for (var entry : mapping.getValue()) {
            if (!(entry.getKeyNode() instanceof ScalarNode key)) {
                throw new Unreadable(
                        "line %d has a list or an object in place of a field name"
                                .formatted(line(entry.getKeyNode())));
            }
            if (key.getTag().equals(Tag.MERGE)) {
                merge(tree(entry.getValueNode()), line(key), merged);
                continue;
            }
            var name = text(key);
            var before = lines.put(name, line(key));
            if (before != null) {
                throw new Unreadable(
                        "duplicate field '%s' on lines %d and %d"
                                .formatted(Fields.shown(name), before, line(key)));
            }
            own.set(name, tree(entry.getValueNode()));
        }
        merged.setAll(own);
        return merged;
    }

    /** Adds fields that are merged in. The first value of a field wins, as YAML has it. */
    private static void merge(JsonNode from, int line, ObjectNode to) throws Unreadable {
        var parts = from instanceof ArrayNode list ? list : MAKE.arrayNode().add(from);
        for (var part : parts) {
            if (!part.isObject()) {
                throw new Unreadable(
                        "line %d merges (<<) %s, but only objects can be merged"
                                .formatted(line, Documents.kind(part)));
            }
            for (var field : part.properties()) {
                if (!to.has(field.getKey())) {
                    to.set(field.getKey(), field.getValue());
                }
            }
        }
    }

    private static String text(ScalarNode scalar) throws Unreadable {
        var text = scalar.getValue();
        var odd = isPlain(scalar) ? UnicodeSpaces.in(text) : "";
        if (!odd.isEmpty()) {
            throw new Unreadable(UnicodeSpaces.told(line(scalar), odd));
        }
        return switch (scalar.getScalarStyle()) {
            case FOLDED, LITERAL -> LAST_LINE_ENDS.matcher(text).replaceAll("");
            case PLAIN, SINGLE_QUOTED, DOUBLE_QUOTED, JSON_SCALAR_STYLE -> text;
        };
    }

    private static boolean isPlain(ScalarNode scalar) {
        return scalar.getScalarStyle() == ScalarStyle.PLAIN;
    }

    private static int line(Node node) {
        return node.getStartMark().getLine() + 1;
    }

    private static String told(YAMLException e, String text) {
        if (e instanceof ReaderException character) {
            return "line %d contains the invalid character U+%04X"
                    .formatted(
                            FileText.line(
                                    text,
                                    text.offsetByCodePoints(
                                            0,
                                            Math.min(
                                                    character.getPosition(),
                                                    text.codePointCount(0, text.length())))),
                            character.getCodePoint());
        }
        // A tab and an odd blank are invisible, and YAML names them late or not at all.
        var tab = TAB_IN_FRONT.matcher(text);
        if (tab.find()) {
            return "line %d is indented with a tab; use spaces"
                    .formatted(FileText.line(text, tab.start()));
        }
        var odd = UnicodeSpaces.first(text);
        if (odd.isPresent()) {
            return odd.get();
        }
        if (!(e instanceof MarkedYAMLException marked)) {
            return Fields.shown(String.valueOf(e.getMessage()), 200);
        }
        var slip = YamlTypos.missingBlank(text).or(() -> YamlTypos.at(marked, text));
        if (slip.isPresent()) {
            return slip.get();
        }
        var what = Fields.shown(String.valueOf(marked.getProblem()), 200);
        var at = marked.getProblemMark();
        return at == null
                ? what
                : "%s (line %d, column %d)".formatted(what, at.getLine() + 1, at.getColumn() + 1);
    }
}
