package dev.belay.feature.vm;

import dev.belay.http.Problem.Code;
import dev.belay.http.RequestBody;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecFields;
import dev.belay.spec.SpecParser;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import tools.jackson.databind.node.ObjectNode;

/** Reads VM specifications from a request body. */
final class SpecBody {
    private static final String EXPECTED_CONTENT = "a VM specification";

    private SpecBody() {}

    /**
     * The specifications in a request body.
     *
     * @param isBatch whether the body was a list or had multiple documents, in which case the
     *     response is a list
     */
    record Specs(List<VmSpec> specs, boolean isBatch) {}

    static Specs parse(HttpEntity.Strict body) {
        var syntax = RequestBody.syntaxOf(body.getContentType());
        return switch (SpecParser.parse(RequestBody.decodeText(body, EXPECTED_CONTENT), syntax)) {
            case SpecParser.Parsed(var spec) -> new Specs(List.of(spec), false);
            case SpecParser.ParsedList(var specs) -> new Specs(specs, true);
            case SpecParser.Malformed(var reason) ->
                    throw RequestBody.malformedBodyError(EXPECTED_CONTENT, reason);
            case SpecParser.InvalidFields(var errors) ->
                    throw RequestBody.invalidFieldsError(Code.INVALID_SPEC, errors);
        };
    }

    /**
     * Parses the specifications of VMs to create. If a specification sets every field, it is
     * assumed to come from a backup or from {@code vm show}. It then describes an existing VM, so
     * the hardware defaults for new VMs must not apply.
     */
    static Specs parseForCreation(HttpEntity.Strict body, HardwareResolver hardwareResolver) {
        var parsed = parse(body);
        var jsonSpecs =
                SpecParser.vmObjects(
                                RequestBody.decodeText(body, EXPECTED_CONTENT),
                                RequestBody.syntaxOf(body.getContentType()))
                        .toList();
        var resolvedSpecs = new ArrayList<VmSpec>();
        for (int i = 0; i < parsed.specs().size(); i++) {
            var spec = parsed.specs().get(i);
            resolvedSpecs.add(
                    SpecFields.fieldNames().stream().allMatch(jsonSpecs.get(i)::has)
                            ? hardwareResolver.forCopy(spec)
                            : spec);
        }
        return new Specs(resolvedSpecs, parsed.isBatch());
    }

    /** Returns the first specification as it was written. The body must be valid. */
    static ObjectNode firstDocument(HttpEntity.Strict body) {
        return (ObjectNode)
                SpecParser.vmObjects(
                                RequestBody.decodeText(body, EXPECTED_CONTENT),
                                RequestBody.syntaxOf(body.getContentType()))
                        .findFirst()
                        .orElseThrow();
    }

    /** Returns whether any specification in the body sets the field. */
    static boolean hasField(HttpEntity.Strict body, String field) {
        return SpecParser.vmObjects(
                        RequestBody.decodeText(body, EXPECTED_CONTENT),
                        RequestBody.syntaxOf(body.getContentType()))
                .anyMatch(node -> node.hasNonNull(field));
    }
}
