package dev.belay.input;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import tools.jackson.databind.JsonNode;

/**
 * Detects two mistakes in a submitted VM specification: the file is meant for another product, or
 * the specification is nested under an extra key. Without this check, the user would see only a
 * list of unknown fields.
 */
public final class ForeignFormatDetector {
    /** Product names, keyed by a combination of fields that is unique to the product. */
    private static final Map<List<String>, String> PRODUCT_BY_FIELDS =
            Map.of(
                    List.of("apiVersion", "kind"), "Kubernetes",
                    List.of("services"), "Docker Compose",
                    List.of("config", "devices"), "Incus",
                    List.of("domain"), "libvirt");

    /** Matches the device keys in the output of {@code qm config}. */
    private static final String PROXMOX_DEVICE_KEY = "(scsi|virtio|sata|ide|net)[0-9]";

    private ForeignFormatDetector() {}

    /** Returns a description of the mistake; empty if none is detected. */
    public static Optional<String> diagnose(JsonNode node) {
        var product =
                PRODUCT_BY_FIELDS.entrySet().stream()
                        .filter(entry -> entry.getKey().stream().allMatch(node::has))
                        // A "domain" field with a string value does not indicate a libvirt file. It
                        // belongs to Belay's own request to adopt a libvirt VM.
                        .filter(_ -> !node.path("domain").isString())
                        .map(Map.Entry::getValue)
                        .findFirst()
                        .or(() ->
                                node.propertyStream()
                                        .filter(field -> field.getKey().matches(PROXMOX_DEVICE_KEY))
                                        .findFirst()
                                        .map(_ -> "Proxmox"));
        return product.map(name ->
                        "this looks like a file for %s; a Belay VM specification has fields like name, memoryMiB, disks and nics"
                                .formatted(name))
                .or(() -> diagnoseNestedVm(node));
    }

    private static Optional<String> diagnoseNestedVm(JsonNode node) {
        return node.has("name") || node.has("memoryMiB")
                ? Optional.empty()
                : node.propertyStream()
                        .flatMap(
                                field -> describeNesting(field.getKey(), field.getValue()).stream())
                        .findFirst();
    }

    private static Optional<String> describeNesting(String field, JsonNode value) {
        var inner = value.isArray() ? value.path(0) : value;
        boolean isVm =
                inner.has("memoryMiB")
                        || inner.has("disks")
                        || (inner.has("name") && inner.has("memory"));
        if (!isVm) {
            return inner.isObject() ? diagnoseNestedVm(inner) : Optional.empty();
        }
        var name = FieldReader.toDisplayText(field);
        return Optional.of(
                "the VM is nested one level too deep, under '%s:'. %s, and unindent the lines below it"
                        .formatted(
                                name,
                                inner.has("name")
                                        ? "Remove that line"
                                        : "Use name: " + name + " instead"));
    }
}
