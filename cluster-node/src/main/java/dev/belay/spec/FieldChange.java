package dev.belay.spec;

import static java.util.stream.Collectors.joining;

import dev.belay.http.Json;
import dev.belay.input.FieldReader;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * A difference between two specifications, or between the settings of two backup jobs or targets.
 * An absent value means that the field is not set.
 *
 * @param field a path that names disks and CD drives by name and NICs by MAC address, such as
 *     {@code disks[root].sizeMiB}
 */
public record FieldChange(String field, Optional<String> from, Optional<String> to) {
    /** These may contain passwords. */
    private static final Set<String> HIDDEN_FIELDS =
            Set.of("userData", "networkConfig", "commandLine");

    private static final int MAX_VALUE_LENGTH = 200;

    public static List<FieldChange> between(VmSpec before, VmSpec after) {
        return before.equals(after)
                ? List.of()
                : between(withoutKeptSlots(before, after), withoutKeptSlots(after, before));
    }

    /** A slot is a field only if it is not the default, which depends on the other devices. */
    private static JsonNode withoutKeptSlots(VmSpec spec, VmSpec other) {
        var fields = SpecFields.toJson(spec);
        var others = Slots.devices(other);
        for (var device : Slots.devices(spec)) {
            if (others.stream()
                            .anyMatch(same ->
                                    device.isSameAs(same)
                                            && same.slotIn(other) == device.slotIn(spec))
                    && fields.path(device.listName()).path(device.index())
                            instanceof ObjectNode node) {
                node.remove("slot");
            }
        }
        return fields;
    }

    public static List<FieldChange> between(JsonNode before, JsonNode after) {
        return compare("", before, after).toList();
    }

    /** Returns a text such as "cpus from 1 to 2". */
    public String describe() {
        if (from.isEmpty() || to.isEmpty()) {
            return "%s %s (%s)"
                    .formatted(
                            field,
                            from.isEmpty() ? "added" : "removed",
                            from.or(() -> to).orElse(""));
        }
        return from.equals(to)
                ? field + " changed"
                : "%s from %s to %s".formatted(field, from.get(), to.get());
    }

    public static String describe(List<FieldChange> changes) {
        return changes.stream().map(FieldChange::describe).collect(joining("; "));
    }

    private static Stream<FieldChange> compare(String path, JsonNode before, JsonNode after) {
        if (before.equals(after) || (isUnset(before) && isUnset(after))) {
            return Stream.empty();
        }
        if (before.isObject() && after.isObject()) {
            return compareEach(before, after, name -> path.isEmpty() ? name : path + "." + name);
        }
        if (before.path(0).isObject() || after.path(0).isObject()) {
            return compareDevices(path, byIdentity(before), byIdentity(after));
        }
        var name = path.substring(path.lastIndexOf('.') + 1);
        return Stream.of(new FieldChange(path, display(name, before), display(name, after)));
    }

    private static Stream<FieldChange> compareEach(
            JsonNode before, JsonNode after, UnaryOperator<String> pathOf) {
        return Stream.concat(keys(before).stream(), keys(after).stream())
                .distinct()
                .flatMap(key -> compare(pathOf.apply(key), before.path(key), after.path(key)));
    }

    private static Stream<FieldChange> compareDevices(
            String path, JsonNode before, JsonNode after) {
        var oldOrder = String.join(", ", keys(before).stream().filter(after::has).toList());
        var newOrder = String.join(", ", keys(after).stream().filter(before::has).toList());
        return Stream.concat(
                compareEach(before, after, key -> "%s[%s]".formatted(path, key)),
                Stream.of(new FieldChange(path, Optional.of(oldOrder), Optional.of(newOrder)))
                        .filter(_ -> !oldOrder.equals(newOrder)));
    }

    private static JsonNode byIdentity(JsonNode devices) {
        var result = Json.MAPPER.createObjectNode();
        for (var device : devices) {
            result.set(device.path("name").asString(device.path("mac").asString("")), device);
        }
        return result;
    }

    private static List<String> keys(JsonNode object) {
        return object.propertyStream().map(Map.Entry::getKey).toList();
    }

    private static boolean isUnset(JsonNode value) {
        return value.isMissingNode() || value.isNull() || (value.isContainer() && value.isEmpty());
    }

    private static Optional<String> display(String name, JsonNode value) {
        return Optional.of(value)
                .filter(_ -> !isUnset(value))
                .map(_ -> FieldReader.toDisplayText(text(name, value), MAX_VALUE_LENGTH));
    }

    private static String text(String name, JsonNode value) {
        if (HIDDEN_FIELDS.contains(name)) {
            return "not shown";
        }
        if (value.isObject()) {
            return value.propertyStream()
                    .filter(field -> !isUnset(field.getValue()))
                    .filter(field -> !Set.of("name", "mac").contains(field.getKey()))
                    .filter(field ->
                            !Set.of("false", "0", "")
                                    .contains(text(field.getKey(), field.getValue())))
                    .map(field -> field.getKey() + " " + text(field.getKey(), field.getValue()))
                    .collect(joining(", "));
        }
        return value.isArray()
                ? value.valueStream().map(element -> text(name, element)).collect(joining(", "))
                : value.asString("");
    }
}
