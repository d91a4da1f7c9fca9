package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigResolveOptions;
import dev.belay.cluster.NodeDirectory;
import dev.belay.http.Endpoint;
import dev.belay.input.FileText;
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
 * @param roster what this node knows of the journal's list of them; empty: the configuration has
 *     the list
 */
public record ConfigFile(
        Config config,
        NodeDirectory nodes,
        Optional<SavedMembers> roster,
        FenceAgents fenceAgents,
        Endpoint endpoint) {
    private static final String DEFAULTS = "belay-defaults.conf";

    /** The end of a line on old Macs, which HOCON takes for a blank. */
    private static final Pattern LONE_RETURN = Pattern.compile("\r(?!\n)");

    private static final String ALONE =
            """
            belay.node.name = this-machine
            belay.cluster.nodes = [ { name = this-machine, address = 127.0.0.1, role = server } ]
            """;

    /**
     * What is in a file.
     *
     * @param isPlain whether HOCON's own reader, which finds files that this one includes, would
     *     see the same
     */
    private record Content(String text, boolean isPlain) {
        static Content of(byte[] bytes) {
            var plain = new String(bytes, StandardCharsets.UTF_8);
            try {
                var text = LONE_RETURN.matcher(FileText.of(bytes)).replaceAll("\n");
                return new Content(text, text.equals(plain));
            } catch (FileText.Unreadable _) {
                // In a comment that does no harm, and anywhere else it is found later.
                return new Content(plain, true);
            }
        }
    }

    /**
     * @throws BadConfiguration it cannot be read, or has mistakes
     */
    public static ConfigFile read(Path file) {
        var mistakes = new ConfigErrors(file.toFile().getPath());
        try {
            var content = Content.of(Files.readAllBytes(file));
            var own = parse(file, content, mistakes);
            return check(own, content.text(), file.toString(), mistakes);
        } catch (IOException _) {
            mistakes.add(0, "the configuration file is missing or unreadable");
            throw new BadConfiguration(file.toString(), mistakes);
        }
    }

    /** The defaults, of a server that is alone: for who looks at a machine without a file. */
    public static ConfigFile unconfigured() {
        var alone = ConfigFactory.parseString(ALONE);
        var name = "the environment";
        try {
            return check(alone, ALONE, name, new ConfigErrors(name));
        } catch (BadConfiguration _) {
            // Who looks at a machine sees it all the same. The node itself tells what is wrong.
            var noEnvironment = ConfigResolveOptions.defaults().setUseSystemEnvironment(false);
            return check(
                    defaults(alone).resolve(noEnvironment), ALONE, name, new ConfigErrors(name));
        }
    }

    private static Config defaults(Config own) {
        return own.withFallback(ConfigFactory.parseResources(DEFAULTS));
    }

    /** A time that may also be switched off, which is empty here. */
    public Optional<Duration> timeOrOff(String key) {
        return DurationSetting.isOff(config.getString(key))
                ? Optional.empty()
                : Optional.of(config.getDuration(key));
    }

    private static Config parse(Path file, Content content, ConfigErrors mistakes) {
        var name = file.toString();
        boolean isHocon = !name.endsWith(".properties");
        try {
            var own =
                    content.isPlain()
                            ? ConfigFactory.parseFile(file.toFile())
                            : ConfigFactory.parseString(
                                    content.text(),
                                    ConfigParseOptions.defaults().setOriginDescription(name));
            if (isHocon) {
                HoconTypos.misread(content.text(), mistakes);
            }
            return own;
        } catch (ConfigException e) {
            if (isHocon) {
                HoconTypos.refused(content.text(), mistakes);
            }
            if (mistakes.isEmpty()) {
                mistakes.add(e);
            }
            throw new BadConfiguration(name, mistakes);
        }
    }

    private static ConfigFile check(Config own, String text, String name, ConfigErrors mistakes) {
        try {
            var config = defaults(own).resolve();
            var keys = new KeyCheck(config, mistakes);
            keys.outside(text);
            keys.inside();
            Networks.check(config, mistakes);
            new SettingConstraints(config, mistakes).check();
            var list = new NodeList(config, mistakes);
            var nodes = list.read();
            // Whoever corrects /etc/hosts need not touch the file.
            nodes.flatMap(new NameResolutionCheck(NameResolutionCheck::quickly)::fault)
                    .ifPresent(why -> mistakes.addForNow(config, "belay.cluster.nodes", why));
            var agents = FenceAgents.read(config, nodes, list.roster().isEmpty(), mistakes);
            var endpoint = EndpointSettings.read(config, mistakes);
            if (mistakes.isEmpty()) {
                return new ConfigFile(
                        config, nodes.orElseThrow(), list.roster(), agents, endpoint.orElseThrow());
            }
        } catch (ConfigException e) {
            // A value of the wrong kind, say, is found as a mistake, and then missed by others.
            if (mistakes.isEmpty()) {
                mistakes.add(e);
            }
        }
        throw new BadConfiguration(name, mistakes);
    }
}
