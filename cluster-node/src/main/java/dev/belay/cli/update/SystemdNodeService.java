package dev.belay.cli.update;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import dev.belay.cli.client.CliException;
import dev.belay.config.RunDirectory;
import dev.belay.installed.RequiredClusterVersion;
import dev.belay.installed.UnsupportedSettings;
import dev.belay.os.RunningTool;
import dev.belay.os.Tool;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Controls the local node through systemd. */
final class SystemdNodeService implements NodeService {
    private static final String UNIT = "belay-node";

    /** Must match the path in the systemd unit. */
    private static final File CONFIG_FILE = new File("/etc/belay/belay.conf");

    @Override
    public boolean isRunningFrom(Path versionDir) throws IOException, InterruptedException {
        return runsFrom(
                Path.of("/proc", systemctl("show", "--property=MainPID", "--value", UNIT)),
                versionDir);
    }

    /**
     * Returns whether the process uses the current jars in {@code versionDir}. Comparing paths is
     * not enough, because a source build replaces the jars without changing their paths.
     *
     * @param procDir the process's directory in /proc
     */
    static boolean runsFrom(Path procDir, Path versionDir) throws IOException {
        var jarDir = versionDir.toRealPath() + "/lib/";
        var cmdline = procDir.resolve("cmdline");
        if (!Files.isRegularFile(cmdline)
                || !new String(Files.readAllBytes(cmdline), ISO_8859_1).contains("\0" + jarDir)) {
            return false;
        }
        try (var descriptors = Files.list(procDir.resolve("fd"))) {
            return descriptors
                    .map(SystemdNodeService::linkTarget)
                    .noneMatch(file -> file.startsWith(jarDir) && file.endsWith(" (deleted)"));
        } catch (AccessDeniedException _) {
            throw new CliException("Only root can inspect the local node.", "Run as root.");
        }
    }

    private static String linkTarget(Path descriptor) {
        try {
            return Files.readSymbolicLink(descriptor).toString();
        } catch (IOException _) {
            return ""; // The process has just closed the descriptor.
        }
    }

    @Override
    public RequiredClusterVersion requiredClusterVersion() throws IOException {
        try {
            return RequiredClusterVersion.read(configuredPath("belay.node.data-dir"));
        } catch (ConfigException _) {
            // An invalid configuration prevents every Belay version from starting, so it is no
            // reason to reject a particular version.
            return RequiredClusterVersion.NONE;
        }
    }

    @Override
    public Set<String> pausableVms() {
        try {
            return new RunDirectory(configuredPath("belay.node.run-dir")).pausableVms();
        } catch (ConfigException | UncheckedIOException _) {
            return Set.of();
        }
    }

    private static Path configuredPath(String key) {
        var defaults = ConfigFactory.parseResources("belay-defaults.conf");
        return Path.of(
                ConfigFactory.parseFile(CONFIG_FILE)
                        .withFallback(defaults)
                        .resolve()
                        .getString(key));
    }

    @Override
    public List<String> settingsUnsupportedBy(Path versionDir) throws IOException {
        return UnsupportedSettings.find(CONFIG_FILE.toPath(), versionDir.resolve("lib"));
    }

    @Override
    public void restart() throws IOException, InterruptedException {
        systemctl("restart", UNIT);
    }

    private static String systemctl(String... args) throws IOException, InterruptedException {
        var command = Stream.concat(Stream.of("systemctl"), Stream.of(args)).toList();
        var result = launchSystemctl(command).awaitResult();
        var output = result.output();
        if (!result.isSuccess()) {
            throw new CliException(
                    "'%s' failed: %s".formatted(String.join(" ", command), output.strip()),
                    "Run as root.");
        }
        return output.strip();
    }

    private static RunningTool launchSystemctl(List<String> command) {
        try {
            return Tool.of(command).start();
        } catch (IOException e) {
            throw new CliException(
                    "Cannot restart the local node: systemctl was not found.",
                    "Stop the node process manually. Its process supervisor will restart it with the new version.");
        }
    }
}
