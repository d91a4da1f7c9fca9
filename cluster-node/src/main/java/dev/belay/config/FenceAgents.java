package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.input.Spelling;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The fence agents configured in {@code belay.fencing.agents}. A fence agent is an external program
 * that powers off a failed server.
 *
 * @param agents the agents, keyed by the server that they power off
 * @param unknownServers the configured server names that do not belong to any cluster node
 */
public record FenceAgents(Map<ServerName, FenceAgentSettings> agents, List<String> unknownServers) {
    private static final String AGENTS_PATH = "belay.fencing.agents";
    private static final String PROGRAM_KEY = "program";
    private static final String TIMEOUT_KEY = "timeout";
    private static final String OPTIONS_KEY = "options";
    private static final List<String> ALLOWED_KEYS = List.of(PROGRAM_KEY, TIMEOUT_KEY, OPTIONS_KEY);

    public FenceAgents {
        agents = Map.copyOf(agents);
        unknownServers = List.copyOf(unknownServers);
    }

    /**
     * Reads the agents and collects any errors.
     *
     * @param nodes the cluster's nodes, or empty if the node list is invalid
     * @param hasStaticNodeList whether the configuration lists the nodes. If true, server names are
     *     checked for typos. If false, an unknown name may belong to a server that joins later.
     */
    static FenceAgents read(
            Config config,
            Optional<NodeDirectory> nodes,
            boolean hasStaticNodeList,
            ConfigErrors errors) {
        if (!(config.getValue(AGENTS_PATH) instanceof ConfigObject section)) {
            errors.add(config, AGENTS_PATH, "must have the form { <server> { program = … } }");
            return new FenceAgents(Map.of(), List.of());
        }
        var agents = new HashMap<ServerName, FenceAgentSettings>();
        for (var entry : section.entrySet()) {
            var path = childPath(AGENTS_PATH, entry.getKey());
            if (entry.getValue() instanceof ConfigObject agent) {
                readAgent(config, path, agent, errors)
                        .ifPresent(settings ->
                                parseServerName(entry.getKey(), entry.getValue(), errors)
                                        .ifPresent(server -> agents.put(server, settings)));
            } else {
                errors.add(config, path, "must have the form { program = … }");
            }
        }
        var unknownServers =
                nodes.map(directory -> findUnknownServers(section, directory)).orElse(List.of());
        if (hasStaticNodeList) {
            nodes.ifPresent(directory ->
                    rejectMisspelledServers(config, section, unknownServers, directory, errors));
        }
        return new FenceAgents(agents, unknownServers);
    }

    private static Optional<ServerName> parseServerName(
            String name, ConfigValue value, ConfigErrors errors) {
        try {
            return Optional.of(new ServerName(name));
        } catch (IllegalArgumentException e) {
            errors.add(value.origin(), AGENTS_PATH + ": " + e.getMessage());
            return Optional.empty();
        }
    }

    /** Unknown names are not errors in themselves, because a server may have left the cluster. */
    private static List<String> findUnknownServers(ConfigObject agents, NodeDirectory directory) {
        return agents.keySet().stream()
                .filter(name ->
                        directory.nodes().stream()
                                .noneMatch(node -> node.name().value().equals(name)))
                .sorted()
                .toList();
    }

    /** Rejects an unknown name as a typo if a server with a very similar name has no agent. */
    private static void rejectMisspelledServers(
            Config config,
            ConfigObject agents,
            List<String> unknownServers,
            NodeDirectory directory,
            ConfigErrors errors) {
        var serversWithoutAgent =
                directory.servers().stream()
                        .map(Node::name)
                        .map(ServerName::value)
                        .filter(server -> !agents.containsKey(server))
                        .toList();
        unknownServers.forEach(name ->
                Spelling.closestMatch(name, serversWithoutAgent)
                        .ifPresent(suggestion ->
                                errors.add(
                                        config,
                                        childPath(AGENTS_PATH, name),
                                        "no such server in belay.cluster.nodes. Did you mean %s?"
                                                .formatted(suggestion))));
    }

    private static Optional<FenceAgentSettings> readAgent(
            Config config, String path, ConfigObject agent, ConfigErrors errors) {
        for (var key : agent.keySet()) {
            if (!ALLOWED_KEYS.contains(key)) {
                errors.add(
                        config,
                        childPath(path, key),
                        "unknown setting. A fence agent takes 'program', 'timeout' and 'options'; put the agent's parameters in 'options'");
            }
        }
        var programPath = childPath(path, PROGRAM_KEY);
        if (!config.hasPath(programPath) || config.getString(programPath).isBlank()) {
            errors.add(agent.origin(), programPath + ": a program is required");
            return Optional.empty();
        }
        return Optional.of(
                new FenceAgentSettings(
                        config.getString(programPath),
                        readTimeout(config, childPath(path, TIMEOUT_KEY), errors),
                        readOptions(config, childPath(path, OPTIONS_KEY), errors)));
    }

    private static Duration readTimeout(Config config, String path, ConfigErrors errors) {
        if (!config.hasPath(path)) {
            return FenceAgentSettings.DEFAULT_TIMEOUT;
        }
        var error = DurationSetting.typicallySeconds().findError(config.getString(path));
        if (error.isPresent()) {
            errors.add(config, path, error.get());
            return FenceAgentSettings.DEFAULT_TIMEOUT;
        }
        var timeout = config.getDuration(path);
        if (!timeout.isPositive()) {
            errors.add(config, path, "must be a positive duration, such as 60s");
        }
        return timeout;
    }

    private static Map<String, String> readOptions(
            Config config, String path, ConfigErrors errors) {
        var options = new TreeMap<String, String>();
        if (!config.hasPath(path)) {
            return options;
        }
        if (!(config.getValue(path) instanceof ConfigObject section)) {
            errors.add(config, path, "must have the form { <option> = <value> }");
            return options;
        }
        for (var entry : section.entrySet()) {
            var optionPath = childPath(path, entry.getKey());
            var isScalar =
                    switch (entry.getValue().valueType()) {
                        case STRING, NUMBER, BOOLEAN -> true;
                        case OBJECT, LIST, NULL -> false;
                    };
            // getString preserves a number's original text, so 0123 does not become 123.
            var value = isScalar ? config.getString(optionPath) : "";
            if (!isScalar || value.lines().count() > 1) {
                errors.add(
                        entry.getValue().origin(), optionPath + ": must be a single-line string");
            }
            options.put(entry.getKey(), value);
        }
        return options;
    }

    private static String childPath(String parent, String key) {
        return parent + "." + ConfigUtil.joinPath(key);
    }
}
