package dev.belay.input;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Recognises files of other products, and VMs that lie one level too deep. To call each of their
 * fields unknown would name everything but the cause.
 */
public final class ForeignFormatDetector {
    /** By the fields that only that product's files have together. */
    private static final Map<List<String>, String> PRODUCTS =
            Map.of(
                    List.of("apiVersion", "kind"), "Kubernetes",
                    List.of("services"), "Docker Compose",
                    List.of("config", "devices"), "Incus",
                    List.of("domain"), "libvirt");

    /** As {@code qm config} prints them. */
    private static final String PROXMOX_DEVICE_KEY = "(scsi|virtio|sata|ide|net)[0-9]";

    private ForeignFormatDetector() {}

    /** Explains why an object is not a VM specification; empty if it may be one. */
    public static Optional<String> diagnose(JsonNode node) {
        var product =
                PRODUCTS.entrySet().stream()
                        .filter(entry -> entry.getKey().stream().allMatch(node::has))
                        // An adoption request has only the domain's name there.
                        .filter(_ -> !node.path("domain").isTextual())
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
                .or(() -> findNestedVm(node));
    }

    private static Optional<String> findNestedVm(JsonNode node) {
        return node.has("name") || node.has("memoryMiB")
                ? Optional.empty()
                : node.propertyStream()
                        .flatMap(field -> describeNesting(field.getKey(), field.getValue()).stream())
                        .findFirst();
    }

    private static Optional<String> describeNesting(String field, JsonNode value) {
        var inner = value.isArray() ? value.path(0) : value;
        boolean isVm =
                inner.has("memoryMiB")
                        || inner.has("disks")
                        || (inner.has("name") && inner.has("memory"));
        if (!isVm) {
            return inner.isObject() ? findNestedVm(inner) : Optional.empty();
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
