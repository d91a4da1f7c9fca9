package dev.belay.feature.vm;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.http.Json;
import dev.belay.input.Fields;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecFields;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.stream.IntStream;

/** Finds in what a VM that exists differs from a specification. */
final class SpecDifferences {
    private SpecDifferences() {}

    /**
     * @param field as in a specification
     * @param is what the VM has; null: nothing
     * @param wished what the specification says; null: nothing
     */
    record Difference(String field, JsonNode is, JsonNode wished) {
        String told() {
            return "%s is %s (requested: %s)".formatted(field, text(is), text(wished));
        }

        private static String text(JsonNode value) {
            return value.isNull()
                    ? "not set"
                    : Fields.shown(value.isValueNode() ? value.asText() : value.toString(), 200);
        }
    }

    static List<Difference> between(VmSpec vm, VmSpec wish) {
        var found = new ArrayList<Difference>();
        compare("", SpecFields.of(vm), SpecFields.of(settled(wish, vm)), found);
        return found;
    }

    /** Takes what the specification leaves open from the VM: it was chosen when that was made. */
    private static VmSpec settled(VmSpec requested, VmSpec vm) {
        var wish =
                requested.withSettled(requested.hardware().settled(vm.hardware(), vm.hardware()));
        var made = vm.disks();
        return NewHardware.withDevicesOf(wish, vm)
                .withScreen(wish.screen().or(vm::screen))
                .withDefaultVapicOf(vm)
                .withDefaultRefresh(vm.cloudNetwork().refreshNetwork())
                .withDisks(
                        IntStream.range(0, wish.disks().size())
                                .mapToObj(k -> {
                                    var disk = wish.disks().get(k);
                                    return disk.format().isEmpty() && k < made.size()
                                            ? disk.withFormat(made.get(k).format())
                                            : disk;
                                })
                                .toList());
    }

    private static void compare(
            String field, JsonNode is, JsonNode wished, List<Difference> found) {
        if (is.equals(wished)) {
            return;
        }
        if (is.isObject() && wished.isObject()) {
            var names = new LinkedHashSet<String>();
            is.fieldNames().forEachRemaining(names::add);
            wished.fieldNames().forEachRemaining(names::add);
            names.forEach(name ->
                    compare(
                            field.isEmpty() ? name : field + "." + name,
                            is.path(name),
                            wished.path(name),
                            found));
        } else if (is.isArray() && wished.isArray() && !isOfWords(is) && !isOfWords(wished)) {
            for (int i = 0; i < Math.max(is.size(), wished.size()); i++) {
                compare("%s[%d]".formatted(field, i), is.path(i), wished.path(i), found);
            }
        } else {
            found.add(new Difference(field, orNull(is), orNull(wished)));
        }
    }

    private static boolean isOfWords(JsonNode list) {
        return list.path(0).isTextual();
    }

    private static JsonNode orNull(JsonNode value) {
        return value.isMissingNode() ? Json.MAPPER.nullNode() : value;
    }
}
