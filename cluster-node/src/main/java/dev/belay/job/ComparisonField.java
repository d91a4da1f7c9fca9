package dev.belay.job;

import dev.belay.decision.CopyComparison;
import dev.belay.input.CheckedJson;
import dev.belay.input.Mappers;
import java.io.IOException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * The field of a comparison's last {@link ProgressLine} that is meant for the cluster log, not the
 * client.
 */
public final class ComparisonField {
    public static final String NAME = "comparison";

    private static final ObjectMapper MAPPER =
            Mappers.fieldsOnlyBuilder()
                    .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                    .build();

    private ComparisonField() {}

    public static JsonNode encode(CopyComparison comparison) {
        return MAPPER.valueToTree(comparison);
    }

    public static CopyComparison removeFrom(ProgressLine line) throws IOException {
        return CheckedJson.read(
                () -> MAPPER.treeToValue(line.result().remove(NAME), CopyComparison.class));
    }
}
