package dev.belay.foreign;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * An XML element or a key of a .vmcx file. Children are looked up in any case and in constant time,
 * and whatever is missing reads as empty.
 */
final class Node {
    static final int MAX_NODES = 200_000;
    static final int MAX_DEPTH = 64;

    /** Longer values are cut. None of them is needed, and many references may lead to one. */
    static final int MAX_VALUE = 4096;

    private String name;
    private final Map<String, String> attributes;
    private final List<Node> children = new ArrayList<>();
    private String text = "";
    private @Nullable Map<String, List<Node>> index;

    Node(String name, Map<String, String> attributes) {
        this.name = name;
        this.attributes = attributes;
    }

    Node(String name) {
        this(name, Map.of());
    }

    void add(Node child) {
        children.add(child);
        index = null;
    }

    /** Gives each node below this one the name that the function returns for it. */
    void renameAll(Function<Node, String> naming) {
        for (var child : children) {
            child.name = naming.apply(child);
            child.renameAll(naming);
        }
        index = null;
    }

    void setText(String value) {
        text = Values.cut(value.strip(), MAX_VALUE);
    }

    String name() {
        return name;
    }

    String attribute(String key) {
        return attributes.getOrDefault(key, "");
    }

    List<Node> children() {
        return children;
    }

    List<Node> all(String childName) {
        var byName = index;
        if (byName == null) {
            byName = new HashMap<>();
            for (var child : children) {
                byName.computeIfAbsent(Values.keyword(child.name), _ -> new ArrayList<>())
                        .add(child);
            }
            index = byName;
        }
        return byName.getOrDefault(Values.keyword(childName), List.of());
    }

    Optional<Node> find(String childName) {
        var found = all(childName);
        return found.isEmpty() ? Optional.empty() : Optional.of(found.getFirst());
    }

    boolean has(String childName) {
        return !all(childName).isEmpty();
    }

    /** Follows the first child of each name, and returns an empty node if one is missing. */
    Node at(String... path) {
        var node = this;
        for (var step : path) {
            node = node.find(step).orElseGet(() -> new Node(step));
        }
        return node;
    }

    String text(String... path) {
        return at(path).text;
    }
}
