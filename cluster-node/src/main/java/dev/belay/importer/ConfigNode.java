package dev.belay.importer;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A node in a parsed configuration tree: an XML element, or a key of a Hyper-V .vmcx file. Child
 * lookup is case-insensitive and takes constant time. A missing node or attribute is treated as
 * empty.
 */
final class ConfigNode {
    static final int MAX_NODES = 200_000;
    static final int MAX_DEPTH = 64;

    /**
     * Longer values are truncated. Otherwise a malicious file could slow down the import by
     * referring to a huge value many times. Every setting that Belay uses fits within this limit.
     */
    static final int MAX_VALUE_LENGTH = 4096;

    private String name;
    private final Map<String, String> attributes;
    private final List<ConfigNode> children = new ArrayList<>();
    private String text = "";
    private @Nullable Map<String, List<ConfigNode>> childrenByName;

    ConfigNode(String name, Map<String, String> attributes) {
        this.name = name;
        this.attributes = attributes;
    }

    ConfigNode(String name) {
        this(name, Map.of());
    }

    void addChild(ConfigNode child) {
        children.add(child);
        childrenByName = null;
    }

    void renameDescendants(Function<ConfigNode, String> nameFunction) {
        for (var child : children) {
            child.name = nameFunction.apply(child);
            child.renameDescendants(nameFunction);
        }
        childrenByName = null;
    }

    void setText(String value) {
        text = DescriptionValues.truncate(value.strip(), MAX_VALUE_LENGTH);
    }

    String name() {
        return name;
    }

    String attribute(String key) {
        return attributes.getOrDefault(key, "");
    }

    List<ConfigNode> children() {
        return children;
    }

    List<ConfigNode> findChildren(String childName) {
        var byName = childrenByName;
        if (byName == null) {
            byName = new HashMap<>();
            for (var child : children) {
                byName.computeIfAbsent(
                                DescriptionValues.normalize(child.name), _ -> new ArrayList<>())
                        .add(child);
            }
            childrenByName = byName;
        }
        return byName.getOrDefault(DescriptionValues.normalize(childName), List.of());
    }

    Optional<ConfigNode> findChild(String childName) {
        var matches = findChildren(childName);
        return matches.isEmpty() ? Optional.empty() : Optional.of(matches.getFirst());
    }

    boolean hasChild(String childName) {
        return !findChildren(childName).isEmpty();
    }

    /**
     * Returns the descendant at the path, or an empty node if there is none. If several children
     * have the same name, the first is used.
     */
    ConfigNode atPath(String... path) {
        var node = this;
        for (var segment : path) {
            node = node.findChild(segment).orElseGet(() -> new ConfigNode(segment));
        }
        return node;
    }

    String text(String... path) {
        return atPath(path).text;
    }
}
