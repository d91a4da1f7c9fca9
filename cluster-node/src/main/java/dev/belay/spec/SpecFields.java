package dev.belay.spec;

import static java.util.stream.Collectors.toUnmodifiableSet;

import dev.belay.http.Json;
import dev.belay.model.ClusterImage;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.Ipv6;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.ser.std.StdSerializer;

/**
 * Converts a {@link VmSpec} to the JSON format that users write. That format flattens nested
 * records, such as the boot and shutdown settings. New fields of {@link VmSpec} are included
 * automatically.
 */
public final class SpecFields {
    /**
     * Belay 0.2.0 rejects these fields. They are omitted when false, so that 0.2.0 can read any
     * specification that does not enable them.
     */
    public static final List<String> FLAGS_OMITTED_WHEN_FALSE =
            List.of("secureBoot2023", "fastPath", "preallocate", "vhost");

    /** Every field, set to null or an empty list. This is shown for a VM that does not exist. */
    private static final ObjectNode EMPTY_FIELDS =
            clearValues(toJson(VmSpec.of(new VmName("none"), 0)));

    /**
     * The fields that the API returns in addition to a VM's specification. "turn" is the position
     * in the start queue, and "trouble" is the VM's problem or the reason why it stopped. {@code
     * OpenApiTest} checks this list.
     */
    public static final List<String> STATUS_FIELDS =
            List.of(
                    "name desired state protection primary secondary movingTo progress transfer turn lockstep epoch explanation trouble current address failovers failures deleting diskCopies spec pending adding declined healthState standbyOf warnings"
                            .split(" "));

    private SpecFields() {}

    public static ObjectNode toJson(VmSpec spec) {
        ObjectNode fields = Json.MAPPER.valueToTree(withDisplayImageNames(spec));
        var boot = fields.remove("boot");
        for (var name : List.of("kernel", "initrd", "commandLine")) {
            fields.set(name, boot.hasNonNull(name) ? boot.get(name) : fields.nullNode());
        }
        var shutdown = fields.remove("shutdown");
        fields.set("onPowerOff", shutdown.get("onPowerOff"));
        fields.set("shutdownSeconds", shutdown.get("seconds"));
        // The rest of this method omits newer fields that have their default values, because Belay
        // 0.2.0 would reject those fields.
        for (var field : fields.remove("cloudNetwork").properties()) {
            var value = field.getValue();
            if (!value.isNull() && !(value.isArray() && value.isEmpty())) {
                fields.withObjectProperty("cloudInit").set(field.getKey(), value);
            }
        }
        for (var field : fields.remove("hardware").properties()) {
            if (!field.getValue().isNull()) {
                fields.set(field.getKey(), field.getValue());
            }
        }
        for (int i = 0; i < spec.nics().size(); i++) {
            var nic = (ObjectNode) fields.path("nics").path(i);
            if (spec.nics().get(i).mac().isEmpty()) {
                nic.remove("mac");
            }
            if (spec.nics().get(i).vlan().isEmpty()) {
                nic.remove("vlan");
            }
            if (spec.nics().get(i).ipv6() == Ipv6.DROPPED) {
                nic.remove("ipv6");
            }
        }
        fields.remove(List.of("slots", "bootOnce"));
        for (var device : Slots.devices(spec)) {
            // Reading the file moves the firmware's disks to the end, which changes default slots.
            if (spec.slots().containsKey(device.key()) || Slots.followsFirmwareDisk(spec, device)) {
                ((ObjectNode) fields.path(device.listName()).path(device.index()))
                        .put("slot", device.slotIn(spec));
            }
        }
        for (var name :
                List.of("description", "tags", "after", "adopted", "bootOrder", "healthCheck")) {
            if (!fields.path(name).isString() && fields.path(name).isEmpty()) {
                fields.remove(name);
            }
        }
        if (spec.placement().antiAffinityGroup().isEmpty()) {
            fields.withObjectProperty("placement").remove("apart");
        }
        if (fields.get("healthCheck") instanceof ObjectNode check) {
            check.properties().removeIf(field -> field.getValue().isNull());
        }
        if (spec.vapic().isEmpty()) {
            fields.remove("vapic");
        }
        for (var flag : FLAGS_OMITTED_WHEN_FALSE) {
            for (var parent : fields.findParents(flag)) {
                if (!parent.path(flag).asBoolean(false)) {
                    ((ObjectNode) parent).remove(flag);
                }
            }
        }
        return fields;
    }

    public static Set<String> fieldNames() {
        return EMPTY_FIELDS.properties().stream()
                .map(Map.Entry::getKey)
                .collect(toUnmodifiableSet());
    }

    private static ObjectNode clearValues(ObjectNode fields) {
        fields.properties()
                .forEach(field ->
                        field.setValue(
                                field.getValue().isArray()
                                        ? fields.arrayNode()
                                        : fields.nullNode()));
        return fields;
    }

    /**
     * Writes a specification's fields into the enclosing JSON object. Skips {@code name}, which
     * that object already has.
     */
    public static final class UnwrappingSerializer extends StdSerializer<Optional<VmSpec>> {
        UnwrappingSerializer() {
            super(Optional.class, false);
        }

        @Override
        public boolean isUnwrappingSerializer() {
            return true;
        }

        @Override
        public void serialize(
                Optional<VmSpec> spec, JsonGenerator out, SerializationContext context) {
            for (var field : spec.map(SpecFields::toJson).orElse(EMPTY_FIELDS).properties()) {
                if (!field.getKey().equals("name")) {
                    out.writeName(field.getKey());
                    out.writeTree((JsonNode) field.getValue());
                }
            }
        }
    }

    private static VmSpec withDisplayImageNames(VmSpec spec) {
        return spec.withDisks(
                        spec.disks().stream()
                                .map(disk ->
                                        disk.path()
                                                .map(ClusterImage::displayName)
                                                .map(disk::withPath)
                                                .orElse(disk))
                                .toList())
                .withCdroms(
                        spec.cdroms().stream()
                                .map(drive ->
                                        new CdromSpec(
                                                drive.name(),
                                                drive.image().map(ClusterImage::displayName)))
                                .toList());
    }
}
