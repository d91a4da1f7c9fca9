package dev.belay.feature.vm;

import dev.belay.http.Problem.Code;
import dev.belay.http.RequestBody;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecFields;
import dev.belay.spec.SpecParser;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/** Reads VM specifications from a request body. */
final class SpecBody {
    private static final String EXPECTED_CONTENT = "a VM specification";

    private SpecBody() {}

    /**
     * @param isBatch whether they came as several documents or as a list; the answer is a list then
     */
    record Specs(List<VmSpec> specs, boolean isBatch) {}

    static Specs parse(HttpEntity.Strict body) {
        var syntax = RequestBody.syntax(body.getContentType());
        return switch (SpecParser.parse(RequestBody.text(body, EXPECTED_CONTENT), syntax)) {
            case SpecParser.Parsed(var spec) -> new Specs(List.of(spec), false);
            case SpecParser.ParsedList(var specs) -> new Specs(specs, true);
            case SpecParser.Malformed(var reason) -> throw RequestBody.malformed(EXPECTED_CONTENT, reason);
            case SpecParser.InvalidFields(var errors) ->
                    throw RequestBody.invalid(Code.INVALID_SPEC, errors);
        };
    }

    /**
     * Like {@link #parse}. A specification with every field was written by Belay, for a backup or
     * {@code vm show}, and describes an existing VM. That must not get the hardware of a new one.
     */
    static Specs parseForCreation(HttpEntity.Strict body, HardwareResolver hardwareResolver) {
        var parsed = parse(body);
        var objects =
                SpecParser.vmObjects(
                                RequestBody.text(body, EXPECTED_CONTENT),
                                RequestBody.syntax(body.getContentType()))
                        .toList();
        var resolved = new ArrayList<VmSpec>();
        for (int i = 0; i < parsed.specs().size(); i++) {
            var spec = parsed.specs().get(i);
            resolved.add(
                    SpecFields.names().stream().allMatch(objects.get(i)::has)
                            ? hardwareResolver.forCopy(spec)
                            : spec);
        }
        return new Specs(resolved, parsed.isBatch());
    }

    /** Whether one of the specifications in the body has a value for that field. */
    static boolean hasField(HttpEntity.Strict body, String field) {
        return SpecParser.vmObjects(
                        RequestBody.text(body, EXPECTED_CONTENT), RequestBody.syntax(body.getContentType()))
                .anyMatch(node -> node.hasNonNull(field));
    }
}
