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
 * Reads {@code belay.fencing.agents}.
 *
 * @param agents by the server that each switches off
 * @param unknownServers names of agents for which there is no server, any more perhaps
 */
public record FenceAgents(Map<ServerName, FenceAgentSettings> agents, List<String> unknownServers) {
    private static final String AGENTS = "belay.fencing.agents";
    private static final String PROGRAM = "program";
    private static final String TIMEOUT = "timeout";
    private static final String OPTIONS = "options";
    private static final List<String> ALLOWED_KEYS = List.of(PROGRAM, TIMEOUT, OPTIONS);

    public FenceAgents {
        agents = Map.copyOf(agents);
        unknownServers = List.copyOf(unknownServers);
    }

    /**
     * @param nodes empty: they have mistakes
     * @param hasStaticNodeList whether the configuration names the nodes. Otherwise they come and go while
     *     it stays as it is
     */
    static FenceAgents readAgent(
            Config config, Optional<NodeDirectory> nodes, boolean hasStaticNodeList, ConfigErrors errors) {
        if (!(config.getValue(AGENTS) instanceof ConfigObject section)) {
            errors.add(config, AGENTS, "must have the form { <server> { program = … } }");
            return new FenceAgents(Map.of(), List.of());
        }
        var agents = new HashMap<ServerName, FenceAgentSettings>();
        for (var entry : section.entrySet()) {
            var path = childPath(AGENTS, entry.getKey());
            if (entry.getValue() instanceof ConfigObject agent) {
                readAgent(config, path, agent, errors)
                        .ifPresent(settings ->
                                parseServerName(entry.getKey(), entry.getValue(), errors)
                                        .ifPresent(server -> agents.put(server, settings)));
            } else {
                errors.add(config, path, "must have the form { program = … }");
            }
        }
        var unknownServers = nodes.map(directory -> findUnknownServers(section, directory)).orElse(List.of());
        if (hasStaticNodeList) {
            nodes.ifPresent(directory -> rejectMisspelledServers(config, section, unknownServers, directory, errors));
        }
        return new FenceAgents(agents, unknownServers);
    }

    private static Optional<ServerName> parseServerName(
            String name, ConfigValue value, ConfigErrors errors) {
        try {
            return Optional.of(new ServerName(name));
        } catch (IllegalArgumentException e) {
            errors.add(value.origin(), AGENTS + ": " + e.getMessage());
            return Optional.empty();
        }
    }

    /** The agent of a server that has left the cluster does no harm. */
    private static List<String> findUnknownServers(ConfigObject agents, NodeDirectory nodes) {
        return agents.keySet().stream()
                .filter(name ->
                        nodes.nodes().stream().noneMatch(node -> node.name().value().equals(name)))
                .sorted()
                .toList();
    }

    /** An agent whose name is nearly that of a server without an agent is that server's. */
    private static void rejectMisspelledServers(
            Config config,
            ConfigObject agents,
            List<String> unknownServers,
            NodeDirectory nodes,
            ConfigErrors errors) {
        var serversWithoutAgent =
                nodes.servers().stream()
                        .map(Node::name)
                        .map(ServerName::value)
                        .filter(server -> !agents.containsKey(server))
                        .toList();
        unknownServers.forEach(name ->
                Spelling.closestMatch(name, serversWithoutAgent)
                        .ifPresent(suggestion ->
                                errors.add(
                                        config,
                                        childPath(AGENTS, name),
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
        var programKey = childPath(path, PROGRAM);
        if (!config.hasPath(programKey) || config.getString(programKey).isBlank()) {
            errors.add(agent.origin(), programKey + ": a program is required");
            return Optional.empty();
        }
        return Optional.of(
                new FenceAgentSettings(
                        config.getString(programKey),
                        readTimeout(config, childPath(path, TIMEOUT), errors),
                        readOptions(config, childPath(path, OPTIONS), errors)));
    }

    private static Duration readTimeout(Config config, String path, ConfigErrors errors) {
        if (!config.hasPath(path)) {
            return FenceAgentSettings.DEFAULT_TIMEOUT;
        }
        var error = DurationSetting.ofSeconds().validate(config.getString(path));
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

    private static Map<String, String> readOptions(Config config, String path, ConfigErrors errors) {
        var options = new TreeMap<String, String>();
        if (!config.hasPath(path)) {
            return options;
        }
        if (!(config.getValue(path) instanceof ConfigObject section)) {
            errors.add(config, path, "must have the form { <option> = <value> }");
            return options;
        }
        for (var entry : section.entrySet()) {
            var optionKey = childPath(path, entry.getKey());
            var isScalar =
                    switch (entry.getValue().valueType()) {
                        case STRING, NUMBER, BOOLEAN -> true;
                        case OBJECT, LIST, NULL -> false;
                    };
            // Of a number, too, this is the text in the file: 0123 is not 123 to who reads it.
            var value = isScalar ? config.getString(optionKey) : "";
            if (!isScalar || value.lines().count() > 1) {
                errors.add(entry.getValue().origin(), optionKey + ": must be a single-line string");
            }
            options.put(entry.getKey(), value);
        }
        return options;
    }

    private static String childPath(String parent, String key) {
        return parent + "." + ConfigUtil.joinPath(key);
    }
}
