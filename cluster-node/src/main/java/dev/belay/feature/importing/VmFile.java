package dev.belay.feature.importing;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.http.Json;
import dev.belay.http.Problem;
import dev.belay.http.RequestBody;
import dev.belay.input.Documents;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecParser;
import java.util.Locale;

/** Writes an imported VM as a user would: only the fields that an import sets. */
final class VmFile {
    private VmFile() {}

    static ObjectNode of(VmSpec spec) {
        var vm = Json.MAPPER.createObjectNode();
        vm.put("name", spec.name().value())
                .put("system", word(spec.system()))
                .put("firmware", word(spec.firmware()))
                .put("cpus", spec.cpus())
                .put("memoryMiB", spec.memoryMiB())
                .put("tpm", spec.hardware().hasTpm());
        spec.hardware().uuid().ifPresent(uuid -> vm.put("uuid", uuid));
        if (spec.guestAgent()) {
            vm.put("guestAgent", true);
        }
        spec.after().forEach(other -> vm.withArrayProperty("after").add(other.value()));
        var disks = vm.putArray("disks");
        for (var disk : spec.disks()) {
            var fields =
                    disks.addObject()
                            .put("name", disk.name())
                            .put("kind", word(disk.kind()))
                            .put("bus", word(disk.bus()));
            disk.path().ifPresent(path -> fields.put("image", path));
            if (disk.sizeMiB() > 0) {
                fields.put("sizeMiB", disk.sizeMiB());
            }
        }
        var nics = vm.putArray("nics");
        for (var nic : spec.nics()) {
            var fields = nics.addObject().put("bridge", nic.bridge());
            nic.vlan().ifPresent(id -> fields.put("vlan", id));
            fields.put("mac", nic.mac()).put("model", word(nic.model()));
        }
        return vm;
    }

    /** Validates the VM as if a user had written it, which also adds its internal disks. */
    static VmSpec parsed(VmSpec spec) {
        var file = of(spec);
        // A guest can write any header into its disk, so the format is never probed.
        file.path("disks").forEach(disk -> ((ObjectNode) disk).put("format", "raw"));
        return switch (SpecParser.parse(file.toString(), Documents.Syntax.JSON)) {
            case SpecParser.Parsed(var valid) -> valid;
            case SpecParser.Invalid(var faults) ->
                    throw RequestBody.invalid(Problem.Code.INVALID_SPEC, faults);
            case SpecParser.Several _, SpecParser.Malformed _ ->
                    throw new IllegalStateException("Cannot parse the file of " + spec.name());
        };
    }

    private static String word(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
