package dev.belay.spec;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLGenerator;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.UncheckedIOException;

/** Writes the specification of an existing VM for a person to edit. */
public final class SpecYaml {
    private SpecYaml() {}

    /** Converts a VM as the API shows it. */
    public static String forEditing(JsonNode vm) {
        // The API uses these fields to recognize a specification that was copied from a response.
        var statusFields = vm.<ObjectNode>deepCopy().retain("state", "epoch", "explanation");
        return toYaml(editableFields(vm))
                + "# Status. Leave these fields as they are.\n"
                + toYaml(statusFields.put("explanation", "The specification is above."));
    }

    public static ObjectNode editableFields(JsonNode vm) {
        return vm.<ObjectNode>deepCopy()
                .remove(
                        SpecFields.STATUS_FIELDS.stream()
                                .filter(field -> !field.equals("name"))
                                .toList());
    }

    /** Quotes all text, so that a value such as "no" or "010" stays text for any reader. */
    public static String toYaml(JsonNode value) {
        try {
            return YAMLMapper.builder()
                    .disable(YAMLGenerator.Feature.WRITE_DOC_START_MARKER)
                    .disable(YAMLGenerator.Feature.SPLIT_LINES)
                    .build()
                    .writeValueAsString(value);
        } catch (JsonProcessingException e) {
            throw new UncheckedIOException(e);
        }
    }
}
