package dev.belay.config;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigResolveOptions;
import dev.belay.cluster.NodeDirectory;
import dev.belay.http.Endpoint;
import dev.belay.input.TextDecoder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A node's parsed and validated configuration.
 *
 * @param config all settings, including defaults
 * @param nodeDirectory the cluster's nodes, including the local node
 * @param savedMembers this node's saved copy of the member list, or empty if the configuration
 *     lists the nodes statically
 */
public record ConfigFile(
        Config config,
        NodeDirectory nodeDirectory,
        Optional<SavedMembers> savedMembers,
        FenceAgents fenceAgents,
        Endpoint apiEndpoint) {
    private static final String DEFAULTS_RESOURCE = "belay-defaults.conf";

    /** The line ending of classic Mac OS, which HOCON treats as a space. */
    private static final Pattern LONE_CARRIAGE_RETURN = Pattern.compile("\r(?!\n)");

    private static final String STANDALONE_CONFIG =
            """
            belay.node.name = this-machine
            belay.cluster.nodes = [ { name = this-machine, address = 127.0.0.1, role = server } ]
            """;

    /**
     * A file's text, with its encoding and line endings normalized.
     *
     * @param isUnmodified true if normalization changed nothing. The HOCON parser can then read the
     *     file itself, which is required for relative includes.
     */
    private record Content(String text, boolean isUnmodified) {
        static Content of(byte[] bytes) {
            var rawText = new String(bytes, UTF_8);
            try {
                var text = LONE_CARRIAGE_RETURN.matcher(TextDecoder.decode(bytes)).replaceAll("\n");
                return new Content(text, text.equals(rawText));
            } catch (TextDecoder.UnreadableInputException _) {
                // Undecodable bytes are harmless in a comment. Anywhere else, validation reports
                // them.
                return new Content(rawText, true);
            }
        }
    }

    /**
     * Reads and validates a configuration file.
     *
     * @throws InvalidConfigException if the file is unreadable or invalid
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

    /**
     * Returns the default settings of a standalone server. They are used to inspect a machine that
     * has no configuration file yet.
     */
    public static ConfigFile standaloneDefaults() {
        var standalone = ConfigFactory.parseString(STANDALONE_CONFIG);
        var sourceName = "the environment";
        try {
            return validate(
                    standalone, STANDALONE_CONFIG, sourceName, new ConfigErrors(sourceName));
        } catch (InvalidConfigException _) {
            // Ignore invalid environment variables, so that the machine can still be inspected. The
            // node reports them when it starts.
            var noEnvironment = ConfigResolveOptions.defaults().setUseSystemEnvironment(false);
            return validate(
                    withDefaults(standalone).resolve(noEnvironment),
                    STANDALONE_CONFIG,
                    sourceName,
                    new ConfigErrors(sourceName));
        }
    }

    private static Config withDefaults(Config userConfig) {
        return userConfig.withFallback(ConfigFactory.parseResources(DEFAULTS_RESOURCE));
    }

    /** Returns a duration setting, or empty if it is set to "off". */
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

    private static ConfigFile validate(
            Config userConfig, String text, String sourceName, ConfigErrors errors) {
        try {
            var config = withDefaults(userConfig).resolve();
            var keyCheck = new KeyCheck(config, errors);
            keyCheck.checkTopLevelKeys(text);
            keyCheck.checkBelaySettings();
            BridgeSettings.check(config, errors);
            new SettingConstraints(config, errors).check();
            var nodeListReader = new NodeListReader(config, errors);
            var nodes = nodeListReader.read();
            // A name resolution error counts as transient, because it can be fixed without changing
            // the configuration file, for example in /etc/hosts.
            nodes.flatMap(
                            new NameResolutionCheck(NameResolutionCheck::resolveWithTimeout)
                                    ::findProblem)
                    .ifPresent(
                            reason -> errors.addTransient(config, "belay.cluster.nodes", reason));
            var agents =
                    FenceAgents.read(
                            config, nodes, nodeListReader.savedMembers().isEmpty(), errors);
            var apiEndpoint = EndpointSettings.read(config, errors);
            if (errors.isEmpty()) {
                return new ConfigFile(
                        config,
                        nodes.orElseThrow(),
                        nodeListReader.savedMembers(),
                        agents,
                        apiEndpoint.orElseThrow());
            }
        } catch (ConfigException e) {
            // After an earlier error, such as a value of the wrong type, this exception may be a
            // mere consequence.
            if (errors.isEmpty()) {
                errors.add(e);
            }
        }
        throw new InvalidConfigException(sourceName, errors);
    }
}
