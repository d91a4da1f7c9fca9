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
 * Reads the list of cluster nodes and identifies the local node. The list comes either from the
 * setting {@code belay.cluster.nodes}, which is the same on all nodes, or from {@link
 * SavedMembers}. Errors that belong to no particular line are reported with line number 0.
 */
record NodeListReader(Config config, ConfigErrors errors) {
    private static final String NODES_KEY = "belay.cluster.nodes";
    private static final String NODE_NAME_KEY = "belay.node.name";

    /**
     * Every node must monitor all other nodes, so this limit must not exceed Pekko's {@code
     * monitored-by-nr-of-members} in belay-defaults.conf.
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
     * saved, or if the configuration has a static list. A recovery replaces the static list.
     */
    Optional<SavedMembers> savedMembers() {
        var nodesValue = config.getValue(NODES_KEY);
        if (nodesValue.valueType() != ConfigValueType.LIST) {
            return Optional.empty();
        }
        try {
            return SavedMembers.read(Path.of(config.getString("belay.node.data-dir")))
                    .filter(saved ->
                            config.getList(NODES_KEY).isEmpty() || saved.recoveryId().isPresent());
        } catch (IOException e) {
            errors.addTransient(config, NODES_KEY, String.valueOf(e.getMessage()));
            return Optional.empty();
        }
    }

    private Optional<NodeDirectory> toNodeDirectory(SavedMembers saved) {
        var name = config.getString(NODE_NAME_KEY);
        if (!name.isEmpty() && !name.equals(saved.self().value())) {
            errors.add(
                    config,
                    NODE_NAME_KEY,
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
                new NodeDirectory(
                        saved.self(), SavedMembers.toNodes(saved.nodes(), clusterPort())));
    }

    /**
     * Returns the nodes. If the list is invalid, this method adds the problems to {@code errors}
     * and returns empty.
     */
    Optional<NodeDirectory> read() {
        var saved = savedMembers();
        if (saved.isPresent()) {
            return toNodeDirectory(saved.get());
        }
        boolean hasName = !config.getString(NODE_NAME_KEY).isEmpty();
        if (!hasName) {
            errors.add(
                    0,
                    "the node name is missing. Set %s or the environment variable BELAY_NODE_NAME"
                            .formatted(NODE_NAME_KEY));
        }
        var nodesValue = config.getValue(NODES_KEY);
        if (nodesValue.valueType() != ConfigValueType.LIST) {
            errors.add(config, NODES_KEY, "must be a list of nodes in brackets [ ]");
            return Optional.empty();
        }
        var values = config.getList(NODES_KEY);
        if (values.isEmpty()) {
            errors.add(
                    0,
                    NODES_KEY
                            + " is missing. List all nodes there, identically on every node, or create a cluster without a static list: belay init");
            return Optional.empty();
        }
        if (SavedMembers.existsIn(Path.of(config.getString("belay.node.data-dir")))) {
            errors.add(
                    config,
                    NODES_KEY,
                    "this cluster was created with belay init and manages its own node list. Remove the setting");
            return Optional.empty();
        }
        var entries = values.stream().flatMap(value -> parseEntry(value).stream()).toList();
        if (entries.size() < values.size()) {
            return Optional.empty();
        }
        boolean isValid =
                checkNodeAndVoterCounts(entries)
                        & checkUnique(entries)
                        & checkLoopbackAddresses(entries);
        var nodes = entries.stream().map(Entry::node).toList();
        return hasName
                ? findSelf(nodes).filter(_ -> isValid).map(self -> new NodeDirectory(self, nodes))
                : Optional.empty();
    }

    private Optional<Entry> parseEntry(ConfigValue value) {
        if (value.valueType() != ConfigValueType.OBJECT) {
            errors.add(
                    value.origin(),
                    NODES_KEY
                            + ": each node must have the form { name = …, address = …, role = server }");
            return Optional.empty();
        }
        var nodeConfig = value.atKey("node").getConfig("node");
        var fields = new HashMap<String, String>();
        boolean isValid = true;
        for (var field : nodeConfig.root().entrySet()) {
            var error = validateField(nodeConfig, field.getKey(), field.getValue());
            error.ifPresent(message -> errors.add(field.getValue().origin(), message));
            isValid &= error.isEmpty();
            if (error.isEmpty()) {
                fields.put(field.getKey(), nodeConfig.getString(field.getKey()));
            }
        }
        for (var key : List.of(NAME, ADDRESS, ROLE)) {
            if (!nodeConfig.root().containsKey(key)) {
                errors.add(
                        value.origin(),
                        "%s: a node%s has no %s"
                                .formatted(
                                        NODES_KEY,
                                        fields.containsKey(NAME)
                                                ? ", " + fields.get(NAME) + ","
                                                : "",
                                        key));
                isValid = false;
            }
        }
        return isValid
                ? Optional.of(new Entry(toNode(nodeConfig, fields), value))
                : Optional.empty();
    }

    private Node toNode(Config nodeConfig, Map<String, String> fields) {
        return new Node(
                new ServerName(fields.getOrDefault(NAME, "")),
                Role.valueOf(fields.getOrDefault(ROLE, "").toUpperCase(Locale.ROOT)),
                HostAddress.withBrackets(fields.getOrDefault(ADDRESS, "")),
                clusterPort(),
                !nodeConfig.hasPath(VOTER) || nodeConfig.getBoolean(VOTER),
                fields.getOrDefault(API, ""));
    }

    /** Returns 0 if the setting is invalid. {@link KeyCheck} reports that error. */
    private int clusterPort() {
        try {
            return config.getInt("belay.cluster.port");
        } catch (ConfigException _) {
            return 0;
        }
    }

    private static Optional<String> validateField(
            Config nodeConfig, String key, ConfigValue value) {
        if (!ALLOWED_KEYS.contains(key)) {
            return Optional.of(
                    "unknown node setting '%s'%s".formatted(key, hintForUnknownKey(key)));
        }
        var text =
                switch (value.valueType()) {
                    case STRING, NUMBER, BOOLEAN -> nodeConfig.getString(key);
                    case OBJECT, LIST, NULL -> "";
                };
        var error =
                switch (key) {
                    case NAME -> validateName(text);
                    case ADDRESS -> HostAddress.validateNodeAddress(text);
                    case ROLE ->
                            SettingType.oneOf("server", "witness")
                                    .findError(text.toLowerCase(Locale.ROOT));
                    case VOTER -> SettingType.onOrOff().findError(text);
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

    private boolean checkNodeAndVoterCounts(List<Entry> entries) {
        if (entries.size() > MAX_NODES) {
            errors.add(
                    config,
                    NODES_KEY,
                    "at most %d nodes are supported, but %d are listed. Set up a second cluster for the rest"
                            .formatted(MAX_NODES, entries.size()));
            return false;
        }
        long voterCount = entries.stream().filter(entry -> entry.node().voter()).count();
        if (voterCount != 1 && voterCount != 3 && voterCount != 5) {
            errors.add(
                    config,
                    NODES_KEY,
                    "must have 3 or 5 voters (or 1 for testing), not %d. %s"
                            .formatted(
                                    voterCount,
                                    voterCount == 2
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
                                .formatted(
                                        NODES_KEY, fieldName, HostAddress.withoutBrackets(value)));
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
                                .formatted(
                                        NODES_KEY, entry.node().address(), entry.node().name())));
        return loopbackEntries.isEmpty();
    }

    private Optional<ServerName> findSelf(List<Node> nodes) {
        var name = config.getString(NODE_NAME_KEY);
        var names = nodes.stream().map(node -> node.name().value()).toList();
        if (names.contains(name)) {
            return Optional.of(new ServerName(name));
        }
        var suggestion = Spelling.closestMatch(name.toLowerCase(Locale.ROOT), names);
        errors.add(
                config.getValue(NODE_NAME_KEY).origin(),
                "%s: %s is not listed in %s (%s)%s"
                        .formatted(
                                NODE_NAME_KEY,
                                ConfigErrors.quote(name),
                                NODES_KEY,
                                String.join(", ", names),
                                suggestion.map(". Did you mean %s?"::formatted).orElse("")));
        return Optional.empty();
    }
}
