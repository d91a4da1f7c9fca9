package dev.belay.spec;

import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.dataformat.yaml.YAMLMapper;
import tools.jackson.dataformat.yaml.YAMLWriteFeature;

/** Writes the specification of an existing VM for a person to edit. */
public final class SpecYaml {
    private SpecYaml() {}

    /** Converts a VM as the API shows it. */
    public static String forEditing(JsonNode vm) {
        // The API uses these fields to recognize a specification that was copied from a response.
        var statusFields = vm.deepCopy().asObject().retain("state", "epoch", "explanation");
        return toYaml(editableFields(vm))
                + "# Status. Leave these fields as they are.\n"
                + toYaml(statusFields.put("explanation", "The specification is above."));
    }

    public static ObjectNode editableFields(JsonNode vm) {
        return vm.deepCopy()
                .asObject()
                .remove(
                        SpecFields.STATUS_FIELDS.stream()
                                .filter(field -> !field.equals("name"))
                                .toList());
    }

    /** Quotes all text, so that a value such as "no" or "010" stays text for any reader. */
    public static String toYaml(JsonNode value) {
        return YAMLMapper.builder()
                .disable(YAMLWriteFeature.WRITE_DOC_START_MARKER)
                .disable(YAMLWriteFeature.SPLIT_LINES)
                .build()
                .writeValueAsString(value);
    }
}
