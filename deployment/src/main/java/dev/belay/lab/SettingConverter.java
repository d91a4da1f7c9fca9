package dev.belay.lab;

import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.StringNode;

/** Turns {@code KEY=VALUE} into a line of a node's configuration, in which JSON is valid. */
final class SettingConverter implements ITypeConverter<String> {
    private static final Pattern KEY = Pattern.compile("[\\w-]++(\\.[\\w-]++){0,16}");

    @Override
    public String convert(String argument) {
        var parts = argument.split("=", 2);
        if (parts.length < 2 || !KEY.matcher(parts[0]).matches()) {
            throw new TypeConversionException(
                    "expected KEY=VALUE, such as belay.journal.checkpoint-events=20");
        }
        return parts[0]
                + " = "
                + (parts[1].startsWith("[") ? list(parts[1]) : new StringNode(parts[1]));
    }

    private static JsonNode list(String text) {
        try {
            return LabStore.JSON
                    .reader()
                    .with(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                    .readTree(text);
        } catch (JacksonException _) {
            throw new TypeConversionException(
                    "a list must be a JSON array, such as [\"a\", \"b\"]");
        }
    }
}
