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

/** Reads {@code belay.cluster.nodes}, which is the same on all nodes, and which of them this is. */
record NodeList(Config config, ConfigErrors mistakes) {
    private static final String NODES = "belay.cluster.nodes";
    private static final String SELF = "belay.node.name";

    /** Each is heard by all others, see monitored-by-nr-of-members in belay-defaults.conf. */
    private static final int MOST = 100;

    private static final String NAME = "name";
    private static final String ADDRESS = "address";
    private static final String ROLE = "role";
    private static final String VOTER = "voter";
    private static final String API = "api";
    private static final List<String> KEYS = List.of(NAME, ADDRESS, ROLE, VOTER, API);

    /** An entry with the line where it begins. */
    private record Entry(Node node, ConfigValue from) {}

    /**
     * What this node's data folder has of the journal's list; empty: the configuration has one, or
     * there is none.
     */
    Optional<SavedMembers> roster() {
        var list = config.getValue(NODES);
        if (list.valueType() != ConfigValueType.LIST || !config.getList(NODES).isEmpty()) {
            return Optional.empty();
        }
        try {
            return SavedMembers.read(Path.of(config.getString("belay.node.data-dir")));
        } catch (IOException e) {
            mistakes.addForNow(config, NODES, String.valueOf(e.getMessage()));
            return Optional.empty();
        }
    }

    private Optional<NodeDirectory> directory(SavedMembers roster) {
        var name = config.getString(SELF);
        if (!name.isEmpty() && !name.equals(roster.self().value())) {
            mistakes.add(
                    config,
                    SELF,
                    "this node joined its cluster as %s. Remove the setting"
                            .formatted(roster.self()));
            return Optional.empty();
        }
        if (roster.nodes().stream().noneMatch(node -> node.name().equals(roster.self()))) {
            mistakes.add(
                    0,
                    "%s was removed from its cluster. To rejoin under a different name, empty %s first; see belay join --help"
                            .formatted(roster.self(), config.getString("belay.node.data-dir")));
            return Optional.empty();
        }
        return Optional.of(
                new NodeDirectory(roster.self(), SavedMembers.nodes(roster.nodes(), port())));
    }

    /** Empty: there are mistakes, which are gathered. */
    Optional<NodeDirectory> read() {
        var roster = roster();
        if (roster.isPresent()) {
            return directory(roster.get());
        }
        boolean isNamed = !config.getString(SELF).isEmpty();
        if (!isNamed) {
            mistakes.add(
                    0,
                    "the node name is missing. Set %s or the environment variable BELAY_NODE_NAME"
                            .formatted(SELF));
        }
        var list = config.getValue(NODES);
        if (list.valueType() != ConfigValueType.LIST) {
            mistakes.add(config, NODES, "must be a list of nodes in brackets [ ]");
            return Optional.empty();
        }
        var values = config.getList(NODES);
        if (values.isEmpty()) {
            mistakes.add(
                    0,
                    NODES
                            + " is missing. List all nodes there, identically on every node, or create a cluster without a static list: belay init");
            return Optional.empty();
        }
        if (SavedMembers.isIn(Path.of(config.getString("belay.node.data-dir")))) {
            mistakes.add(
                    config,
                    NODES,
                    "this cluster was created with belay init and manages its own node list. Remove the setting");
            return Optional.empty();
        }
        var entries = values.stream().flatMap(value -> entry(value).stream()).toList();
        if (entries.size() < values.size()) {
            return Optional.empty();
        }
        boolean isWhole = counts(entries) & differ(entries) & reachEachOther(entries);
        var nodes = entries.stream().map(Entry::node).toList();
        return isNamed
                ? self(nodes).filter(_ -> isWhole).map(self -> new NodeDirectory(self, nodes))
                : Optional.empty();
    }

    private Optional<Entry> entry(ConfigValue value) {
        if (value.valueType() != ConfigValueType.OBJECT) {
            mistakes.add(
                    value.origin(),
                    NODES
                            + ": each node must have the form { name = …, address = …, role = server }");
            return Optional.empty();
        }
        var entry = value.atKey("node").getConfig("node");
        var found = new HashMap<String, String>();
        boolean isRight = true;
        for (var field : entry.root().entrySet()) {
            var fault = fault(entry, field.getKey(), field.getValue());
            fault.ifPresent(what -> mistakes.add(field.getValue().origin(), what));
            isRight &= fault.isEmpty();
            if (fault.isEmpty()) {
                found.put(field.getKey(), entry.getString(field.getKey()));
            }
        }
        for (var key : List.of(NAME, ADDRESS, ROLE)) {
            if (!entry.root().containsKey(key)) {
                mistakes.add(
                        value.origin(),
                        "%s: a node%s has no %s"
                                .formatted(
                                        NODES,
                                        found.containsKey(NAME) ? ", " + found.get(NAME) + "," : "",
                                        key));
                isRight = false;
            }
        }
        return isRight ? Optional.of(new Entry(node(entry, found), value)) : Optional.empty();
    }

    private Node node(Config entry, Map<String, String> found) {
        return new Node(
                new ServerName(found.getOrDefault(NAME, "")),
                Role.valueOf(found.getOrDefault(ROLE, "").toUpperCase(Locale.ROOT)),
                HostAddress.beforePort(found.getOrDefault(ADDRESS, "")),
                port(),
                !entry.hasPath(VOTER) || entry.getBoolean(VOTER),
                found.getOrDefault(API, ""));
    }

    /** What is wrong with it is told where it is checked itself. */
    private int port() {
        try {
            return config.getInt("belay.cluster.port");
        } catch (ConfigException _) {
            return 0;
        }
    }

    private static Optional<String> fault(Config entry, String key, ConfigValue value) {
        if (!KEYS.contains(key)) {
            return Optional.of("unknown node setting '%s'%s".formatted(key, meant(key)));
        }
        var text =
                switch (value.valueType()) {
                    case STRING, NUMBER, BOOLEAN -> entry.getString(key);
                    case OBJECT, LIST, NULL -> "";
                };
        var fault =
                switch (key) {
                    case NAME -> faultOfName(text);
                    case ADDRESS -> HostAddress.faultOfNode(text);
                    case ROLE ->
                            SettingType.oneOf("server", "witness")
                                    .fault(text.toLowerCase(Locale.ROOT));
                    case VOTER -> SettingType.onOrOff().fault(text);
                    default -> Optional.<String>empty();
                };
        return fault.map(what -> "node %s: %s".formatted(key, what));
    }

    private static String meant(String key) {
        if (key.equals("port")) {
            return "; set the port for all nodes in belay.cluster.port";
        }
        return Spelling.nearest(key.toLowerCase(Locale.ROOT), KEYS)
                .map(". Did you mean %s?"::formatted)
                .orElse("; valid settings are " + String.join(", ", KEYS));
    }

    private static Optional<String> faultOfName(String text) {
        try {
            var _ = new ServerName(text);
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private boolean counts(List<Entry> entries) {
        if (entries.size() > MOST) {
            mistakes.add(
                    config,
                    NODES,
                    "at most %d nodes are supported, but %d are listed. Set up a second cluster for the rest"
                            .formatted(MOST, entries.size()));
            return false;
        }
        long voters = entries.stream().filter(entry -> entry.node().voter()).count();
        if (voters != 1 && voters != 3 && voters != 5) {
            mistakes.add(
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

    private boolean differ(List<Entry> entries) {
        return differ(entries, NAME, node -> node.name().value())
                & differ(entries, ADDRESS, Node::address);
    }

    private boolean differ(List<Entry> entries, String what, Function<Node, String> of) {
        var seen = new ArrayList<String>();
        boolean isRight = true;
        for (var entry : entries) {
            var value = of.apply(entry.node());
            if (seen.contains(value)) {
                mistakes.add(
                        entry.from().origin(),
                        "%s: two nodes have the %s %s"
                                .formatted(NODES, what, HostAddress.alone(value)));
                isRight = false;
            }
            seen.add(value);
        }
        return isRight;
    }

    /** All on one machine, as for a trial, may have addresses that only this machine reaches. */
    private boolean reachEachOther(List<Entry> entries) {
        var inner =
                entries.stream()
                        .filter(entry -> HostAddress.isLoopback(entry.node().address()))
                        .toList();
        if (inner.size() == entries.size()) {
            return true;
        }
        inner.forEach(entry ->
                mistakes.add(
                        entry.from().origin(),
                        "%s: %s is a loopback address. Use the address of %s on the cluster network"
                                .formatted(NODES, entry.node().address(), entry.node().name())));
        return inner.isEmpty();
    }

    private Optional<ServerName> self(List<Node> nodes) {
        var name = config.getString(SELF);
        var names = nodes.stream().map(node -> node.name().value()).toList();
        if (names.contains(name)) {
            return Optional.of(new ServerName(name));
        }
        var nearest = Spelling.nearest(name.toLowerCase(Locale.ROOT), names);
        mistakes.add(
                config.getValue(SELF).origin(),
                "%s: %s is not listed in %s (%s)%s"
                        .formatted(
                                SELF,
                                ConfigErrors.shown(name),
                                NODES,
                                String.join(", ", names),
                                nearest.map(". Did you mean %s?"::formatted).orElse("")));
        return Optional.empty();
    }
}
