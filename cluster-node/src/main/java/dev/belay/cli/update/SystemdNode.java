package dev.belay.cli.update;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import dev.belay.cli.client.CliException;
import dev.belay.installed.NeededVersion;
import dev.belay.installed.NewSettings;
import dev.belay.os.RunningTool;
import dev.belay.os.Tool;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The node that systemd runs. */
final class SystemdNode implements NodeService {
    private static final String UNIT = "belay-node";

    /** The unit names it. */
    private static final File CONFIGURATION = new File("/etc/belay/belay.conf");

    @Override
    public boolean runsFrom(Path folder) throws IOException, InterruptedException {
        return runsFrom(
                Path.of("/proc", ask("show", "--property=MainPID", "--value", UNIT)), folder);
    }

    /**
     * A checkout's build replaces the jars in the same folder, so their names alone tell nothing.
     *
     * @param process its folder below /proc
     */
    static boolean runsFrom(Path process, Path folder) throws IOException {
        var jars = folder.toRealPath() + "/lib/";
        var words = process.resolve("cmdline");
        if (!Files.isRegularFile(words)
                || !new String(Files.readAllBytes(words), StandardCharsets.ISO_8859_1)
                        .contains("\0" + jars)) {
            return false;
        }
        try (var open = Files.list(process.resolve("fd"))) {
            return open.map(SystemdNode::target)
                    .noneMatch(file -> file.startsWith(jars) && file.endsWith(" (deleted)"));
        } catch (AccessDeniedException _) {
            throw new CliException("Only root can inspect the local node.", "Run as root.");
        }
    }

    private static String target(Path descriptor) {
        try {
            return Files.readSymbolicLink(descriptor).toString();
        } catch (IOException _) {
            return ""; // The process has just closed it.
        }
    }

    @Override
    public NeededVersion needs() throws IOException {
        try {
            var defaults = ConfigFactory.parseResources("belay-defaults.conf");
            var config = ConfigFactory.parseFile(CONFIGURATION).withFallback(defaults).resolve();
            return NeededVersion.read(Path.of(config.getString("belay.node.data-dir")));
        } catch (ConfigException _) {
            // No version starts with this configuration: which one is chosen does not matter yet.
            return NeededVersion.NONE;
        }
    }

    @Override
    public List<String> settingsUnknownTo(Path folder) throws IOException {
        return NewSettings.in(CONFIGURATION.toPath(), folder.resolve("lib"));
    }

    @Override
    public void restart() throws IOException, InterruptedException {
        ask("restart", UNIT);
    }

    private static String ask(String... words) throws IOException, InterruptedException {
        var command = Stream.concat(Stream.of("systemctl"), Stream.of(words)).toList();
        var result = start(command).finish();
        var said = result.output();
        if (!result.ok()) {
            throw new CliException(
                    "'%s' failed: %s".formatted(String.join(" ", command), said.strip()),
                    "Run as root.");
        }
        return said.strip();
    }

    private static RunningTool start(List<String> command) {
        try {
            return Tool.of(command).start();
        } catch (IOException e) {
            throw new CliException(
                    "Cannot restart the local node: systemctl was not found.",
                    "Stop the node process manually. Its supervisor will restart it with the new version.");
        }
    }
}
