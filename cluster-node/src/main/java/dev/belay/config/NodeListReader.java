package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueType;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.input.Spelling;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Reads the cluster's nodes and identifies the local node. The nodes come from the static list
 * {@code belay.cluster.nodes}, which is the same on all nodes, or from {@link SavedMembers}.
 */
record NodeListReader(Config config, ConfigErrors errors) {
    private static final String NODES = "belay.cluster.nodes";
    private static final String LOCAL_NODE_NAME = "belay.node.name";

    /**
     * Every node must monitor all other nodes, and monitored-by-nr-of-members in
     * belay-defaults.conf limits how many that can be.
     */
    private static final int MAX_NODES = 100;

    private static final String NAME = "name";
    private static final String ADDRESS = "address";
    private static final String ROLE = "role";
    private static final String VOTER = "voter";
    private static final String API = "api";
    private static final List<String> ALLOWED_KEYS = List.of(NAME, ADDRESS, ROLE, VOTER, API);

    /** A parsed node and its source, which supplies the line number for errors. */
    private record Entry(Node node, ConfigValue source) {}

    /**
     * Returns the member list from the data directory. The result is empty if no list has been
     * saved, or if the configuration has a static list.
     */
    Optional<SavedMembers> savedMembers() {
        var nodesValue = config.getValue(NODES);
        if (nodesValue.valueType() != ConfigValueType.LIST || !config.getList(NODES).isEmpty()) {
            return Optional.empty();
        }
        try {
            return SavedMembers.read(Path.of(config.getString("belay.node.data-dir")));
        } catch (IOException e) {
            errors.addTransient(config, NODES, String.valueOf(e.getMessage()));
            return Optional.empty();
        }
    }

    private Optional<NodeDirectory> toNodeDirectory(SavedMembers saved) {
        var name = config.getString(LOCAL_NODE_NAME);
        if (!name.isEmpty() && !name.equals(saved.self().value())) {
            errors.add(
                    config,
                    LOCAL_NODE_NAME,
                    "this node joined its cluster as %s. Remove the setting"
                            .formatted(saved.self()));
            return Optional.empty();
        }
        if (saved.nodes().stream().noneMatch(node -> node.name().equals(saved.self()))) {
            errors.add(
                    0,
                    "%s was removed from its cluster. To rejoin under a different name, empty %s first; see belay join --help"
                            .formatted(saved.self(), config.getString("belay.node.data-dir")));
            return Optional.empty();
        }
        return Optional.of(
                new NodeDirectory(saved.self(), SavedMembers.toNodes(saved.nodes(), port())));
    }

    /** Returns the nodes, or collects the errors and returns empty. */
    Optional<NodeDirectory> read() {
        var saved = savedMembers();
        if (saved.isPresent()) {
            return toNodeDirectory(saved.get());
        }
        boolean hasName = !config.getString(LOCAL_NODE_NAME).isEmpty();
        if (!hasName) {
            errors.add(
                    0,
                    "the node name is missing. Set %s or the environment variable BELAY_NODE_NAME"
                            .formatted(LOCAL_NODE_NAME));
        }
        var nodesValue = config.getValue(NODES);
        if (nodesValue.valueType() != ConfigValueType.LIST) {
            errors.add(config, NODES, "must be a list of nodes in brackets [ ]");
            return Optional.empty();
        }
        var values = config.getList(NODES);
        if (values.isEmpty()) {
            errors.add(
                    0,
                    NODES
                            + " is missing. List all nodes there, identically on every node, or create a cluster without a static list: belay init");
            return Optional.empty();
        }
        if (SavedMembers.existsIn(Path.of(config.getString("belay.node.data-dir")))) {
            errors.add(
                    config,
                    NODES,
                    "this cluster was created with belay init and manages its own node list. Remove the setting");
            return Optional.empty();
        }
        var entries = values.stream().flatMap(value -> parseEntry(value).stream()).toList();
        if (entries.size() < values.size()) {
            return Optional.empty();
        }
        boolean isValid =
                checkCounts(entries) & checkUnique(entries) & checkLoopbackAddresses(entries);
        var nodes = entries.stream().map(Entry::node).toList();
        return hasName
                ? findSelf(nodes).filter(_ -> isValid).map(self -> new NodeDirectory(self, nodes))
                : Optional.empty();
    }

    private Optional<Entry> parseEntry(ConfigValue value) {
        if (value.valueType() != ConfigValueType.OBJECT) {
            errors.add(
                    value.origin(),
                    NODES
                            + ": each node must have the form { name = …, address = …, role = server }");
            return Optional.empty();
        }
        var entry = value.atKey("node").getConfig("node");
        var fields = new HashMap<String, String>();
        boolean isValid = true;
        for (var field : entry.root().entrySet()) {
            var error = validateField(entry, field.getKey(), field.getValue());
            error.ifPresent(message -> errors.add(field.getValue().origin(), message));
            isValid &= error.isEmpty();
            if (error.isEmpty()) {
                fields.put(field.getKey(), entry.getString(field.getKey()));
            }
        }
        for (var key : List.of(NAME, ADDRESS, ROLE)) {
            if (!entry.root().containsKey(key)) {
                errors.add(
                        value.origin(),
                        "%s: a node%s has no %s"
                                .formatted(
                                        NODES,
                                        fields.containsKey(NAME)
                                                ? ", " + fields.get(NAME) + ","
                                                : "",
                                        key));
                isValid = false;
            }
        }
        return isValid ? Optional.of(new Entry(toNode(entry, fields), value)) : Optional.empty();
    }

    private Node toNode(Config entry, Map<String, String> fields) {
        return new Node(
                new ServerName(fields.getOrDefault(NAME, "")),
                Role.valueOf(fields.getOrDefault(ROLE, "").toUpperCase(Locale.ROOT)),
                HostAddress.withBrackets(fields.getOrDefault(ADDRESS, "")),
                port(),
                !entry.hasPath(VOTER) || entry.getBoolean(VOTER),
                fields.getOrDefault(API, ""));
    }

    /**
     * Returns the cluster port, or 0 if the setting is invalid. {@link KeyCheck} reports that
     * error.
     */
    private int port() {
        try {
            return config.getInt("belay.cluster.port");
        } catch (ConfigException _) {
            return 0;
        }
    }

    private static Optional<String> validateField(Config entry, String key, ConfigValue value) {
        if (!ALLOWED_KEYS.contains(key)) {
            return Optional.of(
                    "unknown node setting '%s'%s".formatted(key, hintForUnknownKey(key)));
        }
        var text =
                switch (value.valueType()) {
                    case STRING, NUMBER, BOOLEAN -> entry.getString(key);
                    case OBJECT, LIST, NULL -> "";
                };
        var error =
                switch (key) {
                    case NAME -> validateName(text);
                    case ADDRESS -> HostAddress.validateNodeAddress(text);
                    case ROLE ->
                            SettingType.oneOf("server", "witness")
                                    .validate(text.toLowerCase(Locale.ROOT));
                    case VOTER -> SettingType.onOrOff().validate(text);
                    default -> Optional.<String>empty();
                };
        return error.map(message -> "node %s: %s".formatted(key, message));
    }

    private static String hintForUnknownKey(String key) {
        if (key.equals("port")) {
            return "; set the port for all nodes in belay.cluster.port";
        }
        return Spelling.closestMatch(key.toLowerCase(Locale.ROOT), ALLOWED_KEYS)
                .map(". Did you mean %s?"::formatted)
                .orElse("; valid settings are " + String.join(", ", ALLOWED_KEYS));
    }

    private static Optional<String> validateName(String text) {
        try {
            var _ = new ServerName(text);
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private boolean checkCounts(List<Entry> entries) {
        if (entries.size() > MAX_NODES) {
            errors.add(
                    config,
                    NODES,
                    "at most %d nodes are supported, but %d are listed. Set up a second cluster for the rest"
                            .formatted(MAX_NODES, entries.size()));
            return false;
        }
        long voters = entries.stream().filter(entry -> entry.node().voter()).count();
        if (voters != 1 && voters != 3 && voters != 5) {
            errors.add(
                    config,
                    NODES,
                    "must have 3 or 5 voters (or 1 for testing), not %d. %s"
                            .formatted(
                                    voters,
                                    voters == 2
                                            ? "Add a witness on a third machine"
                                            : "Set voter = false on the remaining nodes"));
            return false;
        }
        return true;
    }

    private boolean checkUnique(List<Entry> entries) {
        return checkUnique(entries, NAME, node -> node.name().value())
                & checkUnique(entries, ADDRESS, Node::address);
    }

    private boolean checkUnique(
            List<Entry> entries, String fieldName, Function<Node, String> getter) {
        var seen = new ArrayList<String>();
        boolean isValid = true;
        for (var entry : entries) {
            var value = getter.apply(entry.node());
            if (seen.contains(value)) {
                errors.add(
                        entry.source().origin(),
                        "%s: two nodes have the %s %s"
                                .formatted(NODES, fieldName, HostAddress.withoutBrackets(value)));
                isValid = false;
            }
            seen.add(value);
        }
        return isValid;
    }

    /**
     * Rejects loopback addresses unless all nodes use them, as in a single-machine test cluster.
     */
    private boolean checkLoopbackAddresses(List<Entry> entries) {
        var loopbackEntries =
                entries.stream()
                        .filter(entry -> HostAddress.isLoopback(entry.node().address()))
                        .toList();
        if (loopbackEntries.size() == entries.size()) {
            return true;
        }
        loopbackEntries.forEach(entry ->
                errors.add(
                        entry.source().origin(),
                        "%s: %s is a loopback address. Use the address of %s on the cluster network"
                                .formatted(NODES, entry.node().address(), entry.node().name())));
        return loopbackEntries.isEmpty();
    }

    private Optional<ServerName> findSelf(List<Node> nodes) {
        var name = config.getString(LOCAL_NODE_NAME);
        var names = nodes.stream().map(node -> node.name().value()).toList();
        if (names.contains(name)) {
            return Optional.of(new ServerName(name));
        }
        var suggestion = Spelling.closestMatch(name.toLowerCase(Locale.ROOT), names);
        errors.add(
                config.getValue(LOCAL_NODE_NAME).origin(),
                "%s: %s is not listed in %s (%s)%s"
                        .formatted(
                                LOCAL_NODE_NAME,
                                ConfigErrors.quote(name),
                                NODES,
                                String.join(", ", names),
                                suggestion.map(". Did you mean %s?"::formatted).orElse("")));
        return Optional.empty();
    }
}
