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
    private static final String A_SPEC = "a VM specification";

    private SpecBody() {}

    /**
     * @param several whether they came as several documents or as a list; the answer is a list then
     */
    record Specs(List<VmSpec> all, boolean several) {}

    static Specs specs(HttpEntity.Strict body) {
        var syntax = RequestBody.syntax(body.getContentType());
        return switch (SpecParser.parse(RequestBody.text(body, A_SPEC), syntax)) {
            case SpecParser.Parsed(var spec) -> new Specs(List.of(spec), false);
            case SpecParser.Several(var specs) -> new Specs(specs, true);
            case SpecParser.Malformed(var why) -> throw RequestBody.malformed(A_SPEC, why);
            case SpecParser.Invalid(var faults) ->
                    throw RequestBody.invalid(Code.INVALID_SPEC, faults);
        };
    }

    /**
     * Like {@link #specs}. A specification with every field was written by Belay, for a backup or
     * {@code vm show}, and describes an existing VM. That must not get the hardware of a new one.
     */
    static Specs toCreate(HttpEntity.Strict body, NewHardware hardware) {
        var specs = specs(body);
        var objects =
                SpecParser.objects(
                                RequestBody.text(body, A_SPEC),
                                RequestBody.syntax(body.getContentType()))
                        .toList();
        var all = new ArrayList<VmSpec>();
        for (int k = 0; k < specs.all().size(); k++) {
            var spec = specs.all().get(k);
            all.add(
                    SpecFields.names().stream().allMatch(objects.get(k)::has)
                            ? hardware.forCopy(spec)
                            : spec);
        }
        return new Specs(all, specs.several());
    }

    /** Whether one of the specifications in the body has a value for that field. */
    static boolean names(HttpEntity.Strict body, String field) {
        return SpecParser.objects(
                        RequestBody.text(body, A_SPEC), RequestBody.syntax(body.getContentType()))
                .anyMatch(node -> node.hasNonNull(field));
    }
}
