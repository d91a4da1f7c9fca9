package dev.belay.feature.vm;

import dev.belay.decision.vm.placement.PluggableLayout;
import dev.belay.http.Json;
import dev.belay.input.FieldReader;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecFields;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;

/** Compares an existing VM's specification with a requested specification. */
final class SpecDifferences {
    private SpecDifferences() {}

    /**
     * A field whose values differ. A JSON null means that the field is not set.
     *
     * @param field the field's path in the specification, such as {@code disks[0].format}
     */
    record Difference(
            String field, @WireName("is") JsonNode actual, @WireName("wished") JsonNode requested) {
        String describe() {
            return "%s is %s (requested: %s)".formatted(field, format(actual), format(requested));
        }

        private static String format(JsonNode value) {
            return value.isNull()
                    ? "not set"
                    : FieldReader.toDisplayText(
                            value.isValueNode() ? value.asString("") : value.toString(), 200);
        }
    }

    static List<Difference> between(VmSpec existing, VmSpec requested) {
        var differences = new ArrayList<Difference>();
        compare(
                "",
                SpecFields.toJson(existing),
                SpecFields.toJson(
                        fillDefaults(RestoredDisks.keepIn(requested, existing), existing)),
                differences);
        return differences;
    }

    /**
     * Fills in omitted settings with the values that were chosen when the existing VM was created.
     */
    private static VmSpec fillDefaults(VmSpec requested, VmSpec existing) {
        var withHardware =
                requested.withResolvedHardware(
                        requested.hardware().resolve(existing.hardware(), existing.hardware()));
        var resolved =
                PluggableLayout.keepOrder(
                        HardwareResolver.withDeviceIdentitiesOf(withHardware, existing), existing);
        var existingDisks = existing.disks();
        return resolved.withScreen(resolved.screen().or(existing::screen))
                .withDefaultVapicOf(existing)
                .withDefaultNetworkRefresh(existing.cloudNetwork().refreshNetwork())
                .withDisks(
                        IntStream.range(0, resolved.disks().size())
                                .mapToObj(i -> {
                                    var disk = resolved.disks().get(i);
                                    return disk.format().isEmpty() && i < existingDisks.size()
                                            ? disk.withFormat(existingDisks.get(i).format())
                                            : disk;
                                })
                                .toList());
    }

    private static void compare(
            String field, JsonNode actual, JsonNode requested, List<Difference> differences) {
        if (actual.equals(requested)) {
            return;
        }
        if (actual.isObject() && requested.isObject()) {
            var names = new LinkedHashSet<String>();
            names.addAll(actual.propertyNames());
            names.addAll(requested.propertyNames());
            names.forEach(name ->
                    compare(
                            field.isEmpty() ? name : field + "." + name,
                            actual.path(name),
                            requested.path(name),
                            differences));
        } else if (actual.isArray()
                && requested.isArray()
                && !isStringArray(actual)
                && !isStringArray(requested)) {
            for (int i = 0; i < Math.max(actual.size(), requested.size()); i++) {
                compare(
                        "%s[%d]".formatted(field, i),
                        actual.path(i),
                        requested.path(i),
                        differences);
            }
        } else {
            differences.add(new Difference(field, nullIfMissing(actual), nullIfMissing(requested)));
        }
    }

    private static boolean isStringArray(JsonNode list) {
        return list.path(0).isString();
    }

    private static JsonNode nullIfMissing(JsonNode value) {
        return value.isMissingNode() ? Json.MAPPER.nullNode() : value;
    }
}
