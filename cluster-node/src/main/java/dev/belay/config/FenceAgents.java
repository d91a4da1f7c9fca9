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
 * @param forNobody names of agents for which there is no server, any more perhaps
 */
public record FenceAgents(Map<ServerName, FenceAgentSettings> agents, List<String> forNobody) {
    private static final String AGENTS = "belay.fencing.agents";
    private static final String PROGRAM = "program";
    private static final String TIMEOUT = "timeout";
    private static final String OPTIONS = "options";
    private static final List<String> KEYS = List.of(PROGRAM, TIMEOUT, OPTIONS);

    public FenceAgents {
        agents = Map.copyOf(agents);
        forNobody = List.copyOf(forNobody);
    }

    /**
     * @param nodes empty: they have mistakes
     * @param isListed whether the configuration names the nodes. Otherwise they come and go while
     *     it stays as it is
     */
    static FenceAgents read(
            Config config, Optional<NodeDirectory> nodes, boolean isListed, ConfigErrors mistakes) {
        if (!(config.getValue(AGENTS) instanceof ConfigObject all)) {
            mistakes.add(config, AGENTS, "must have the form { <server> { program = … } }");
            return new FenceAgents(Map.of(), List.of());
        }
        var agents = new HashMap<ServerName, FenceAgentSettings>();
        for (var entry : all.entrySet()) {
            var path = path(AGENTS, entry.getKey());
            if (entry.getValue() instanceof ConfigObject agent) {
                read(config, path, agent, mistakes)
                        .ifPresent(read ->
                                name(entry.getKey(), entry.getValue(), mistakes)
                                        .ifPresent(server -> agents.put(server, read)));
            } else {
                mistakes.add(config, path, "must have the form { program = … }");
            }
        }
        var others = nodes.map(known -> forNobody(all, known)).orElse(List.of());
        if (isListed) {
            nodes.ifPresent(known -> refuseSlips(config, all, others, known, mistakes));
        }
        return new FenceAgents(agents, others);
    }

    private static Optional<ServerName> name(
            String name, ConfigValue value, ConfigErrors mistakes) {
        try {
            return Optional.of(new ServerName(name));
        } catch (IllegalArgumentException e) {
            mistakes.add(value.origin(), AGENTS + ": " + e.getMessage());
            return Optional.empty();
        }
    }

    /** The agent of a server that has left the cluster does no harm. */
    private static List<String> forNobody(ConfigObject agents, NodeDirectory nodes) {
        return agents.keySet().stream()
                .filter(name ->
                        nodes.nodes().stream().noneMatch(node -> node.name().value().equals(name)))
                .sorted()
                .toList();
    }

    /** An agent whose name is nearly that of a server without an agent is that server's. */
    private static void refuseSlips(
            Config config,
            ConfigObject agents,
            List<String> unknown,
            NodeDirectory nodes,
            ConfigErrors mistakes) {
        var without =
                nodes.servers().stream()
                        .map(Node::name)
                        .map(ServerName::value)
                        .filter(server -> !agents.containsKey(server))
                        .toList();
        unknown.forEach(name ->
                Spelling.nearest(name, without)
                        .ifPresent(meant ->
                                mistakes.add(
                                        config,
                                        path(AGENTS, name),
                                        "no such server in belay.cluster.nodes. Did you mean %s?"
                                                .formatted(meant))));
    }

    private static Optional<FenceAgentSettings> read(
            Config config, String path, ConfigObject agent, ConfigErrors mistakes) {
        for (var key : agent.keySet()) {
            if (!KEYS.contains(key)) {
                mistakes.add(
                        config,
                        path(path, key),
                        "unknown setting. A fence agent takes 'program', 'timeout' and 'options'; put the agent's parameters in 'options'");
            }
        }
        var program = path(path, PROGRAM);
        if (!config.hasPath(program) || config.getString(program).isBlank()) {
            mistakes.add(agent.origin(), program + ": a program is required");
            return Optional.empty();
        }
        return Optional.of(
                new FenceAgentSettings(
                        config.getString(program),
                        timeout(config, path(path, TIMEOUT), mistakes),
                        options(config, path(path, OPTIONS), mistakes)));
    }

    private static Duration timeout(Config config, String path, ConfigErrors mistakes) {
        if (!config.hasPath(path)) {
            return FenceAgentSettings.TIMEOUT;
        }
        var fault = DurationSetting.ofSeconds().fault(config.getString(path));
        if (fault.isPresent()) {
            mistakes.add(config, path, fault.get());
            return FenceAgentSettings.TIMEOUT;
        }
        var timeout = config.getDuration(path);
        if (!timeout.isPositive()) {
            mistakes.add(config, path, "must be a positive duration, such as 60s");
        }
        return timeout;
    }

    private static Map<String, String> options(Config config, String path, ConfigErrors mistakes) {
        var options = new TreeMap<String, String>();
        if (!config.hasPath(path)) {
            return options;
        }
        if (!(config.getValue(path) instanceof ConfigObject all)) {
            mistakes.add(config, path, "must have the form { <option> = <value> }");
            return options;
        }
        for (var entry : all.entrySet()) {
            var option = path(path, entry.getKey());
            var isText =
                    switch (entry.getValue().valueType()) {
                        case STRING, NUMBER, BOOLEAN -> true;
                        case OBJECT, LIST, NULL -> false;
                    };
            // Of a number, too, this is the text in the file: 0123 is not 123 to who reads it.
            var value = isText ? config.getString(option) : "";
            if (!isText || value.lines().count() > 1) {
                mistakes.add(entry.getValue().origin(), option + ": must be a single-line string");
            }
            options.put(entry.getKey(), value);
        }
        return options;
    }

    private static String path(String parent, String key) {
        return parent + "." + ConfigUtil.joinPath(key);
    }
}
