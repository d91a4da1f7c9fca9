package dev.belay.input;

import dev.belay.input.TextDecoder.UnreadableInputException;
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
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Parses YAML into JSON trees. Scalars stay strings, because the right type depends on the field:
 * YAML's own rules would turn {@code 01000} into 512, and the name {@code no} into false.
 */
final class YamlDocumentParser {
    private static final JsonNodeFactory NODE_FACTORY = JsonNodeFactory.instance;

    /** Limits the size of a document after alias expansion, which can grow exponentially. */
    private static final int MAX_NODES = 20_000;

    /** Whitespace-only lines are emptied, because the YAML parser rejects tabs in them. */
    private static final Pattern BLANK_LINE = Pattern.compile("(?m)^[ \t]+$");

    private static final Pattern TAB_INDENT = Pattern.compile("(?m)^ *\t");

    /** Matches the line breaks that YAML keeps at the end of a block scalar. */
    private static final Pattern TRAILING_NEWLINES = Pattern.compile("\\n+$");

    private static final int MAX_DEPTH = 50;
    private static final Optional<String> NO_TYPO = Optional.empty();

    private int nodeCount;
    private int depth;

    private YamlDocumentParser() {}

    /**
     * Returns the non-empty documents. A document that parses as a single string probably has a
     * syntax mistake, so it is checked for typos.
     */
    static List<JsonNode> read(String text) throws UnreadableInputException {
        var normalized = BLANK_LINE.matcher(text).replaceAll("");
        var options = new LoaderOptions();
        try {
            var composer =
                    new Composer(
                            new ParserImpl(new StreamReader(normalized), options),
                            new Resolver(),
                            options);
            var documents = new ArrayList<JsonNode>();
            while (composer.checkNode()) {
                var document = new YamlDocumentParser().checkAndConvert(composer.getNode());
                var typo = document.isString() ? YamlTypos.diagnoseDocument(normalized) : NO_TYPO;
                if (typo.isPresent()) {
                    throw new UnreadableInputException(typo.get());
                }
                if (!document.isNull()) {
                    documents.add(document);
                }
            }
            return documents;
        } catch (YAMLException e) {
            throw new UnreadableInputException("invalid YAML: " + describeError(e, normalized));
        }
    }

    private JsonNode checkAndConvert(Node node) throws UnreadableInputException {
        if (++nodeCount > MAX_NODES) {
            throw new UnreadableInputException(
                    "the document is too large after expanding aliases (*name)");
        }
        if (node.getTag().getValue().startsWith("!")) {
            throw new UnreadableInputException(YamlTypos.describeUnquoted(lineNumber(node), '!'));
        }
        if (++depth > MAX_DEPTH) {
            throw new UnreadableInputException(
                    "line %d is nested too deeply".formatted(lineNumber(node)));
        }
        var tree = convertNode(node);
        depth--;
        return tree;
    }

    private JsonNode convertNode(Node node) throws UnreadableInputException {
        return switch (node) {
            case ScalarNode scalar when isPlain(scalar) && scalar.getTag().equals(Tag.NULL) ->
                    NODE_FACTORY.nullNode();
            case ScalarNode scalar -> NODE_FACTORY.stringNode(scalarText(scalar));
            case SequenceNode list -> {
                var array = NODE_FACTORY.arrayNode();
                for (var element : list.getValue()) {
                    array.add(checkAndConvert(element));
                }
                yield array;
            }
            case MappingNode mapping -> convertMapping(mapping);
            default ->
                    throw new UnreadableInputException(
                            "unsupported syntax on line " + lineNumber(node));
        };
    }

    private ObjectNode convertMapping(MappingNode mapping) throws UnreadableInputException {
        var merged = NODE_FACTORY.objectNode();
        var explicitFields = NODE_FACTORY.objectNode();
        var lineByField = new HashMap<String, Integer>();
        for (var entry : mapping.getValue()) {
            if (!(entry.getKeyNode() instanceof ScalarNode key)) {
                throw new UnreadableInputException(
                        "line %d has a list or an object in place of a field name"
                                .formatted(lineNumber(entry.getKeyNode())));
            }
            if (key.getTag().equals(Tag.MERGE)) {
                merge(checkAndConvert(entry.getValueNode()), lineNumber(key), merged);
                continue;
            }
            var name = scalarText(key);
            var previousLine = lineByField.put(name, lineNumber(key));
            if (previousLine != null) {
                throw new UnreadableInputException(
                        "duplicate field '%s' on lines %d and %d"
                                .formatted(
                                        FieldReader.toDisplayText(name),
                                        previousLine,
                                        lineNumber(key)));
            }
            explicitFields.set(name, checkAndConvert(entry.getValueNode()));
        }
        merged.setAll(explicitFields);
        return merged;
    }

    /**
     * Applies a YAML merge key ({@code <<}). If several merged objects have the same field, the
     * first value wins.
     */
    private static void merge(JsonNode from, int line, ObjectNode to)
            throws UnreadableInputException {
        var sources = from instanceof ArrayNode list ? list : NODE_FACTORY.arrayNode().add(from);
        for (var source : sources) {
            if (!source.isObject()) {
                throw new UnreadableInputException(
                        "line %d merges (<<) %s, but only objects can be merged"
                                .formatted(line, DocumentParser.describeValue(source)));
            }
            for (var field : source.properties()) {
                if (!to.has(field.getKey())) {
                    to.set(field.getKey(), field.getValue());
                }
            }
        }
    }

    private static String scalarText(ScalarNode scalar) throws UnreadableInputException {
        var text = scalar.getValue();
        var invisibleCharacter = isPlain(scalar) ? InvisibleCharacters.findFirst(text) : "";
        if (!invisibleCharacter.isEmpty()) {
            throw new UnreadableInputException(
                    InvisibleCharacters.errorMessage(lineNumber(scalar), invisibleCharacter));
        }
        return switch (scalar.getScalarStyle()) {
            case FOLDED, LITERAL -> TRAILING_NEWLINES.matcher(text).replaceAll("");
            case PLAIN, SINGLE_QUOTED, DOUBLE_QUOTED, JSON_SCALAR_STYLE -> text;
        };
    }

    private static boolean isPlain(ScalarNode scalar) {
        return scalar.getScalarStyle() == ScalarStyle.PLAIN;
    }

    private static int lineNumber(Node node) {
        return node.getStartMark().getLine() + 1;
    }

    private static String describeError(YAMLException e, String text) {
        if (e instanceof ReaderException readerError) {
            return "line %d contains the invalid character U+%04X"
                    .formatted(
                            TextDecoder.lineNumberAt(
                                    text,
                                    text.offsetByCodePoints(
                                            0,
                                            Math.min(
                                                    readerError.getPosition(),
                                                    text.codePointCount(0, text.length())))),
                            readerError.getCodePoint());
        }
        // Look for tabs and invisible characters first, because the parser reports them late or not
        // at all.
        var tab = TAB_INDENT.matcher(text);
        if (tab.find()) {
            return "line %d is indented with a tab; use spaces"
                    .formatted(TextDecoder.lineNumberAt(text, tab.start()));
        }
        var invisibleCharacterError = InvisibleCharacters.describeFirstInYaml(text);
        if (invisibleCharacterError.isPresent()) {
            return invisibleCharacterError.get();
        }
        if (!(e instanceof MarkedYAMLException markedError)) {
            return FieldReader.toDisplayText(String.valueOf(e.getMessage()), 200);
        }
        var typo =
                YamlTypos.diagnoseDocument(text)
                        .or(() -> YamlTypos.diagnoseParseError(markedError, text));
        if (typo.isPresent()) {
            return typo.get();
        }
        var problem = FieldReader.toDisplayText(String.valueOf(markedError.getProblem()), 200);
        var position = markedError.getProblemMark();
        return position == null
                ? problem
                : "%s (line %d, column %d)"
                        .formatted(problem, position.getLine() + 1, position.getColumn() + 1);
    }
}
