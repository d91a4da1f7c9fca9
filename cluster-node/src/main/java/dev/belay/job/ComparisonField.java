package dev.belay.job;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.decision.CopyComparison;
import dev.belay.input.Mappers;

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

    public static CopyComparison removeFrom(ProgressLine line) throws JsonProcessingException {
        return MAPPER.treeToValue(line.result().remove(NAME), CopyComparison.class);
    }
}
