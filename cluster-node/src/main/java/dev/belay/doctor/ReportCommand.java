package dev.belay.doctor;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.config.InvalidConfigException;
import dev.belay.config.NodeSettings;
import dev.belay.node.NodeCommand;
import dev.belay.os.Tool;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay report}. It collects what it can, also while no node responds. */
@Command(
        name = "report",
        description = {
            "Collect versions, status, events, settings and logs into an archive for a bug report.",
            "Passwords, tokens, keys, cloud-init data and the guests' serial output are left out. Names and addresses are included.",
            "The logs are those of this machine, so run it as root on each affected node."
        })
public final class ReportCommand extends ApiCommand implements Callable<Integer> {
    private static final List<String> API_PATHS =
            List.of(
                    "cluster/version",
                    "concerns",
                    "servers",
                    "vms",
                    "tasks",
                    "cluster/links",
                    "backup-jobs",
                    "backup-targets",
                    "disarm");
    private static final String ACTIVITY_PATH = "/activity?max=1000";
    private static final int EVENT_PAGES = 5;
    private static final int EVENT_PAGE_SIZE = 1000;
    private static final int MAX_NODE_LOG_BYTES = 4 * 1024 * 1024;
    private static final int MAX_VM_LOG_BYTES = 64 * 1024;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "<file>",
            description = "The archive to create. Default: belay-report-TIME.tar.gz")
    private Optional<Path> file = Optional.empty();

    @Option(
            names = {"-c", "--config"},
            paramLabel = "<file>",
            description = "Node configuration file. Default: " + NodeCommand.DEFAULT_CONFIG)
    private Path configFile = Path.of(NodeCommand.DEFAULT_CONFIG);

    private final Redactor redactor = new Redactor();
    private final Map<String, String> contents = new TreeMap<>();
    private final List<String> gaps = new ArrayList<>();

    public ReportCommand() {
        this(name -> Optional.ofNullable(System.getenv(name)));
    }

    ReportCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        var archive =
                file.orElse(
                        Path.of(
                                "belay-report-%1$tY%1$tm%1$td-%1$tH%1$tM%1$tS.tar.gz"
                                        .formatted(Instant.now().atZone(ZoneOffset.UTC))));
        return connection.run(session -> {
            contents.put("versions.txt", versions());
            collectFromCluster(session.client());
            collectFromMachine();
            contents.put("missing.txt", String.join("\n", gaps) + "\n");
            write(archive);
            gaps.forEach(gap -> session.report("Not included: " + redactor.text(gap)));
            session.println(
                    session.isJsonOutput()
                            ? ApiClient.MAPPER
                                    .createObjectNode()
                                    .put("file", archive.toString())
                                    .toString()
                            : "Wrote %s. Look through it before you share it.".formatted(archive));
        });
    }

    private static String versions() {
        return String.join(
                "\n",
                "belay " + ReportCommand.class.getPackage().getImplementationVersion(),
                "java " + Runtime.version(),
                "kernel " + System.getProperty("os.version"),
                tail(Path.of("/etc/os-release"), MAX_VM_LOG_BYTES).orElse(""));
    }

    private void collectFromCluster(ApiClient client) throws InterruptedException {
        try {
            for (var path : API_PATHS) {
                var response = client.tryGet("/" + path);
                if (response.isEmpty()) {
                    gaps.add("the cluster's state, because no node responded");
                    return;
                }
                if (response.get().status() == HttpURLConnection.HTTP_OK) {
                    addJson(path.replace('/', '-'), response.get().body());
                } else {
                    gaps.add(path + ": " + response.get().body().path("detail").asString(""));
                }
            }
            var activity = client.get(ACTIVITY_PATH).body();
            while (!activity.path("complete").asBoolean(false)) {
                activity = client.get(ACTIVITY_PATH).body();
            }
            addJson("activity", activity);
            long end = client.get("/events?latest=true&max=1").body().path("next").asLong(0);
            var events = ApiClient.MAPPER.createArrayNode();
            for (long from = Math.max(1, end - EVENT_PAGES * EVENT_PAGE_SIZE), previous = 0;
                    from < end && from > previous; ) {
                var page =
                        client.get("/events?from=%d&max=%d".formatted(from, EVENT_PAGE_SIZE))
                                .body();
                page.path("events").forEach(events::add);
                previous = from;
                from = page.path("next").asLong(0);
            }
            addJson("events", events);
        } catch (CliException e) {
            gaps.add("some of the cluster's state: " + e.getMessage());
        }
    }

    private void addJson(String name, JsonNode value) {
        contents.put("cluster/" + name + ".json", redactor.json(value).toPrettyString());
    }

    private void collectFromMachine() {
        if (!Files.isReadable(configFile)) {
            gaps.add(
                    "settings and logs, because %s cannot be read. See --config"
                            .formatted(configFile));
            return;
        }
        try {
            var config = ConfigFactory.parseFile(configFile.toFile()).resolve();
            contents.put("belay.conf", redactor.settings(config));
            collectVmLogs(NodeSettings.load(configFile).runDir());
        } catch (ConfigException | InvalidConfigException _) {
            // The error may quote a secret, and the logs cannot be cleaned without the settings.
            gaps.add("logs, because %s is invalid. See belay doctor".formatted(configFile));
            return;
        }
        tail(configFile.resolveSibling("node.log"), MAX_NODE_LOG_BYTES)
                .or(ReportCommand::systemdLog)
                .ifPresentOrElse(
                        log -> contents.put("logs/node.log", log),
                        () -> gaps.add("the node's log, which journalctl does not have"));
    }

    private static Optional<String> systemdLog() {
        return Optional.of(
                        Tool.run(
                                Duration.ofSeconds(30),
                                List.of(
                                        "journalctl",
                                        "--quiet",
                                        "--unit=belay-node",
                                        "--lines=20000",
                                        "--no-pager")))
                .filter(Tool.Result::isSuccess)
                .map(Tool.Result::output)
                .filter(output -> !output.isBlank());
    }

    private void collectVmLogs(Path runDir) {
        for (var replica : ReplicaFiles.listAll(runDir)) {
            for (var role : ReplicaFiles.Role.values()) {
                var log = replica.logFile(role);
                tail(log, MAX_VM_LOG_BYTES)
                        .ifPresent(text ->
                                contents.put(
                                        "logs/%s/%s/%s"
                                                .formatted(
                                                        replica.vm(),
                                                        replica.epoch(),
                                                        log.getFileName()),
                                        text));
            }
        }
    }

    /** Drops a first line that was cut, because part of a secret would not be recognized. */
    private static Optional<String> tail(Path log, int maxBytes) {
        try (var input = Files.newInputStream(log)) {
            long skipped = input.skip(Math.max(0, Files.size(log) - maxBytes));
            var text = new String(input.readNBytes(maxBytes), UTF_8);
            return Optional.of(skipped == 0 ? text : text.substring(text.indexOf('\n') + 1));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private void write(Path archive) {
        try {
            Files.createFile(
                    archive,
                    PosixFilePermissions.asFileAttribute(
                            PosixFilePermissions.fromString("rw-------")));
            try (var tar =
                    new TarArchiveOutputStream(
                            new GZIPOutputStream(Files.newOutputStream(archive)))) {
                tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
                for (var content : contents.entrySet()) {
                    var bytes = redactor.text(content.getValue()).getBytes(UTF_8);
                    var entry = new TarArchiveEntry("belay-report/" + content.getKey());
                    entry.setSize(bytes.length);
                    tar.putArchiveEntry(entry);
                    tar.write(bytes);
                    tar.closeArchiveEntry();
                }
            }
        } catch (IOException e) {
            throw new CliException(
                    "Cannot write %s%s."
                            .formatted(
                                    archive,
                                    e instanceof FileAlreadyExistsException
                                            ? ", because it exists"
                                            : ""),
                    "Choose a new file in a writable directory with --file.");
        }
    }
}
