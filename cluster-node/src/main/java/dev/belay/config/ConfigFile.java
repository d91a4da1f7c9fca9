package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigResolveOptions;
import dev.belay.cluster.NodeDirectory;
import dev.belay.http.Endpoint;
import dev.belay.input.TextDecoder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A node's configuration without a mistake.
 *
 * @param config all settings, with their defaults
 * @param nodes those of the cluster, and which of them this is
 * @param savedMembers what this node knows of the journal's list of them; empty: the configuration has
 *     the list
 */
public record ConfigFile(
        Config config,
        NodeDirectory nodes,
        Optional<SavedMembers> savedMembers,
        FenceAgents fenceAgents,
        Endpoint endpoint) {
    private static final String DEFAULTS_RESOURCE = "belay-defaults.conf";

    /** The end of a line on old Macs, which HOCON takes for a blank. */
    private static final Pattern LONE_CARRIAGE_RETURN = Pattern.compile("\r(?!\n)");

    private static final String STANDALONE_CONFIG =
            """
            belay.node.name = this-machine
            belay.cluster.nodes = [ { name = this-machine, address = 127.0.0.1, role = server } ]
            """;

    /**
     * What is in a file.
     *
     * @param isUnmodified whether HOCON's own reader, which finds files that this one includes, would
     *     see the same
     */
    private record Content(String text, boolean isUnmodified) {
        static Content of(byte[] bytes) {
            var rawText = new String(bytes, StandardCharsets.UTF_8);
            try {
                var text = LONE_CARRIAGE_RETURN.matcher(TextDecoder.decode(bytes)).replaceAll("\n");
                return new Content(text, text.equals(rawText));
            } catch (TextDecoder.UnreadableInputException _) {
                // In a comment that does no harm, and anywhere else it is found later.
                return new Content(rawText, true);
            }
        }
    }

    /**
     * @throws InvalidConfigException it cannot be read, or has mistakes
     */
    public static ConfigFile read(Path file) {
        var errors = new ConfigErrors(file.toFile().getPath());
        try {
            var content = Content.of(Files.readAllBytes(file));
            var userConfig = parse(file, content, errors);
            return validate(userConfig, content.text(), file.toString(), errors);
        } catch (IOException _) {
            errors.add(0, "the configuration file is missing or unreadable");
            throw new InvalidConfigException(file.toString(), errors);
        }
    }

    /** The defaults, of a server that is alone: for who looks at a machine without a file. */
    public static ConfigFile unconfigured() {
        var standalone = ConfigFactory.parseString(STANDALONE_CONFIG);
        var sourceName = "the environment";
        try {
            return validate(standalone, STANDALONE_CONFIG, sourceName, new ConfigErrors(sourceName));
        } catch (InvalidConfigException _) {
            // Who looks at a machine sees it all the same. The node itself tells what is wrong.
            var noEnvironment = ConfigResolveOptions.defaults().setUseSystemEnvironment(false);
            return validate(
                    withDefaults(standalone).resolve(noEnvironment), STANDALONE_CONFIG, sourceName, new ConfigErrors(sourceName));
        }
    }

    private static Config withDefaults(Config userConfig) {
        return userConfig.withFallback(ConfigFactory.parseResources(DEFAULTS_RESOURCE));
    }

    /** A time that may also be switched off, which is empty here. */
    public Optional<Duration> optionalDuration(String key) {
        return DurationSetting.isOff(config.getString(key))
                ? Optional.empty()
                : Optional.of(config.getDuration(key));
    }

    private static Config parse(Path file, Content content, ConfigErrors errors) {
        var sourceName = file.toString();
        boolean isHocon = !sourceName.endsWith(".properties");
        try {
            var userConfig =
                    content.isUnmodified()
                            ? ConfigFactory.parseFile(file.toFile())
                            : ConfigFactory.parseString(
                                    content.text(),
                                    ConfigParseOptions.defaults().setOriginDescription(sourceName));
            if (isHocon) {
                HoconTypos.findSilentErrors(content.text(), errors);
            }
            return userConfig;
        } catch (ConfigException e) {
            if (isHocon) {
                HoconTypos.explainParseFailure(content.text(), errors);
            }
            if (errors.isEmpty()) {
                errors.add(e);
            }
            throw new InvalidConfigException(sourceName, errors);
        }
    }

    private static ConfigFile validate(Config userConfig, String text, String sourceName, ConfigErrors errors) {
        try {
            var config = withDefaults(userConfig).resolve();
            var keyCheck = new KeyCheck(config, errors);
            keyCheck.checkTopLevelKeys(text);
            keyCheck.checkBelaySettings();
            BridgeSettings.check(config, errors);
            new SettingConstraints(config, errors).check();
            var nodeListReader = new NodeListReader(config, errors);
            var nodes = nodeListReader.read();
            // Whoever corrects /etc/hosts need not touch the file.
            nodes.flatMap(new NameResolutionCheck(NameResolutionCheck::resolveWithTimeout)::validate)
                    .ifPresent(reason -> errors.addTransient(config, "belay.cluster.nodes", reason));
            var agents = FenceAgents.readAgent(config, nodes, nodeListReader.savedMembers().isEmpty(), errors);
            var endpoint = EndpointSettings.read(config, errors);
            if (errors.isEmpty()) {
                return new ConfigFile(
                        config, nodes.orElseThrow(), nodeListReader.savedMembers(), agents, endpoint.orElseThrow());
            }
        } catch (ConfigException e) {
            // A value of the wrong kind, say, is found as a mistake, and then missed by others.
            if (errors.isEmpty()) {
                errors.add(e);
            }
        }
        throw new InvalidConfigException(sourceName, errors);
    }
}
