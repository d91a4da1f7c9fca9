package dev.belay.feature.importing;

import dev.belay.http.Json;
import dev.belay.http.Problem;
import dev.belay.http.RequestBody;
import dev.belay.input.DocumentParser;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecParser;
import java.util.Locale;
import tools.jackson.databind.node.ObjectNode;

/**
 * Converts an imported VM's specification to the user-facing JSON format. The JSON contains only
 * the fields that an import sets.
 */
final class ImportedSpecJson {
    private ImportedSpecJson() {}

    static ObjectNode of(VmSpec spec) {
        var json = Json.MAPPER.createObjectNode();
        json.put("name", spec.name().value())
                .put("system", enumLabel(spec.guestOs()))
                .put("firmware", enumLabel(spec.firmware()))
                .put("cpus", spec.cpus())
                .put("memoryMiB", spec.memoryMiB())
                .put("tpm", spec.hardware().hasTpm());
        spec.hardware().uuid().ifPresent(uuid -> json.put("uuid", uuid));
        if (spec.guestAgent()) {
            json.put("guestAgent", true);
        }
        spec.startAfter()
                .forEach(dependency -> json.withArrayProperty("after").add(dependency.value()));
        var disks = json.putArray("disks");
        for (var disk : spec.disks()) {
            var fields =
                    disks.addObject()
                            .put("name", disk.name())
                            .put("kind", enumLabel(disk.kind()))
                            .put("bus", enumLabel(disk.bus()));
            disk.path()
                    .ifPresent(
                            path -> fields.put(disk.isWritableShared() ? "path" : "image", path));
            if (disk.sizeMiB() > 0) {
                fields.put("sizeMiB", disk.sizeMiB());
            }
        }
        var nics = json.putArray("nics");
        for (var nic : spec.nics()) {
            var fields = nics.addObject().put("bridge", nic.bridge());
            nic.vlan().ifPresent(vlan -> fields.put("vlan", vlan));
            fields.put("mac", nic.mac()).put("model", enumLabel(nic.model()));
        }
        return json;
    }

    /**
     * Validates the specification by parsing it like user input. The returned specification
     * includes the internal disks that the parser adds.
     */
    static VmSpec validateAndComplete(VmSpec spec) {
        var json = of(spec);
        // Set the format explicitly. Detecting it would be unsafe, because a guest can write any
        // image header into its disk.
        json.path("disks").forEach(disk -> ((ObjectNode) disk).put("format", "raw"));
        return switch (SpecParser.parse(json.toString(), DocumentParser.Syntax.JSON)) {
            case SpecParser.Parsed(var parsedSpec) -> parsedSpec;
            case SpecParser.InvalidFields(var errors) ->
                    throw RequestBody.invalidFieldsError(Problem.Code.INVALID_SPEC, errors);
            case SpecParser.ParsedList _, SpecParser.Malformed _ ->
                    throw new IllegalStateException(
                            "Cannot parse the generated specification of " + spec.name());
        };
    }

    private static String enumLabel(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
