package dev.belay.lab;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import tools.jackson.databind.node.ObjectNode;

/**
 * The {@code belay lab} subcommands that start, inspect and remove a local test cluster ({@link
 * Lab}).
 */
final class LifecycleCommands {
    private LifecycleCommands() {}

    @Command(
            name = "up",
            description = {
                "Start a lab and wait until all nodes are ready.",
                "Abandoned labs are cleaned up first."
            })
    static final class Up implements Callable<Integer> {
        @Mixin private CommonOptions common = new CommonOptions();

        @Option(
                names = "--servers",
                paramLabel = "N",
                defaultValue = "2",
                description =
                        "Number of servers, which run VMs: 1 to 20 (default: ${DEFAULT-VALUE}).")
        private int servers;

        @Option(
                names = "--witnesses",
                paramLabel = "N",
                defaultValue = "1",
                description =
                        "Number of witnesses, which only vote: 0 to 5 (default: ${DEFAULT-VALUE}).")
        private int witnesses;

        @Option(
                names = "--fence",
                paramLabel = "MODE",
                defaultValue = "off",
                converter = LabConverters.FenceBehaviorConverter.class,
                description = {
                    "Fence agent behavior: off (no agent), works (cuts power and confirms),",
                    "hangs, lies (confirms without cutting power) or missing (not installed)",
                    "(default: ${DEFAULT-VALUE})."
                })
        private FenceBehavior fence = FenceBehavior.OFF;

        @Option(
                names = "--fake-clock",
                description = "Give each node its own wall clock, for `belay lab clock`.")
        private boolean fakeClock;

        @Option(
                names = "--bad-sectors",
                description =
                        "Build drives that can have unreadable sectors, for `belay lab damage`. Flushes are slower on them.")
        private boolean badSectors;

        @Mixin private AccelOption accel = new AccelOption();

        @Option(names = "--encrypted", description = "Encrypt cluster traffic.")
        private boolean encrypted;

        @Option(
                names = "--links",
                paramLabel = "N",
                description = "Number of cluster links: 1 or 2 (default: 1).")
        private int linkCount = 1;

        @Option(
                names = "--setting",
                paramLabel = "KEY=VALUE",
                converter = SettingConverter.class,
                description =
                        "A setting for every node, such as belay.journal.checkpoint-events=20. Write a list as a JSON array. Can be repeated.")
        private List<String> settings = new ArrayList<>();

        @Option(names = "--replace", description = "Remove any existing lab with this name first.")
        private boolean replace;

        @Option(
                names = "--timeout",
                paramLabel = "SECONDS",
                converter = LabConverters.PositiveIntConverter.class,
                description =
                        "How long to wait for the nodes (default: 60 for three, and 30 for each further node).")
        private int timeoutSeconds;

        @Override
        public Integer call() {
            if (servers + witnesses == 2) {
                throw new LabUsageException(
                        "a two-node cluster loses quorum when either node fails; use a single node or at least three, for example `belay lab up --servers 2 --witnesses 1`");
            }
            var lab =
                    Lab.up(
                            LabOptions.of(common.labName, servers, witnesses)
                                    .withSettings(
                                            accel.configLine(common.progress)
                                                    + "\n"
                                                    + String.join("\n", settings))
                                    .withFenceAgents(fence)
                                    .withFakeClock(fakeClock)
                                    .withBadSectors(badSectors)
                                    .withEncryption(encrypted)
                                    .withLinks(linkCount)
                                    .withReplaceExisting(replace)
                                    .withKeepFailedLab(true)
                                    .withStartupTimeout(
                                            timeoutSeconds > 0
                                                    ? Duration.ofSeconds(timeoutSeconds)
                                                    : LabPlan.startupTimeout(servers + witnesses))
                                    .withProgress(common.progress));
            var startupSeconds = common.progress.elapsedSeconds();
            var status = lab.status();
            common.progress.report("Lab '" + common.labName + "' is up.");
            var json = (ObjectNode) LabStatusFormatter.toJson(status);
            json.put("tookMs", Math.round(startupSeconds * 1000));
            var nameOption =
                    common.labName.equals(CommonOptions.DEFAULT_LAB_NAME)
                            ? ""
                            : " --name " + common.labName;
            return common.print(
                    json,
                    LabStatusFormatter.toTable(status)
                            + String.format(
                                    Locale.ROOT,
                                    "%nUp in %.1f s. Next: `belay lab vm web%s`, `belay lab kill"
                                            + " %s%s`; to remove it: `belay lab down%s`.",
                                    startupSeconds,
                                    nameOption,
                                    lab.servers().getFirst(),
                                    nameOption,
                                    nameOption));
        }
    }

    @Command(
            name = "status",
            description = {
                "Show the state of a lab's nodes.",
                "States: ready, not-ready, restarting, paused, stopped, off."
            })
    static final class ShowStatus implements Callable<Integer> {
        @Mixin private CommonOptions common = new CommonOptions();

        @Override
        public Integer call() {
            var status = common.openLab().status();
            return common.print(
                    LabStatusFormatter.toJson(status), LabStatusFormatter.toTable(status));
        }
    }

    @Command(name = "list", description = "List the labs on this machine.")
    static final class ListLabs implements Callable<Integer> {
        @Option(names = "--json", description = "Print the result as JSON.")
        private boolean json;

        @Spec private CommandSpec spec = CommandSpec.create();

        @Override
        public Integer call() {
            var out = spec.commandLine().getOut();
            var labsJson = LabStore.JSON.createArrayNode();
            var text = new StringBuilder();
            for (var name : Lab.list()) {
                var status = Lab.open(name).status();
                labsJson.add(LabStatusFormatter.toJson(status));
                text.append(text.isEmpty() ? "" : "\n").append(LabStatusFormatter.toTable(status));
            }
            out.println(
                    json
                            ? LabStore.JSON.writeValueAsString(labsJson)
                            : text.isEmpty() ? "no labs; start one with `belay lab up`" : text);
            out.flush();
            return 0;
        }
    }

    @Command(
            name = "start",
            description = {
                "Start a killed or crashed node and wait until it is ready.",
                "After `kill`, the node boots again. After `crash`, only its JVM restarts."
            })
    static final class Start implements Callable<Integer> {
        @Mixin private CommonOptions common = new CommonOptions();
        @Mixin private CommonOptions.NodeArgument node = new CommonOptions.NodeArgument();

        @Option(names = "--no-wait", description = "Do not wait for the node to be ready.")
        private boolean noWait;

        @Option(
                names = "--timeout",
                paramLabel = "SECONDS",
                defaultValue = "60",
                converter = LabConverters.PositiveIntConverter.class,
                description = "How long to wait (default: ${DEFAULT-VALUE}).")
        private int timeoutSeconds;

        @Override
        public Integer call() {
            var lab = common.openLab();
            if (!lab.start(node.name)) {
                return common.printAction(
                        node.name, "none", node.name + " is already running; nothing was changed");
            }
            if (!noWait) {
                lab.awaitReady(node.name, Duration.ofSeconds(timeoutSeconds));
            }
            return common.printAction(
                    node.name, "start", node.name + (noWait ? " is starting" : " is ready"));
        }
    }

    @Command(name = "logs", description = "Show the last lines of a node's log.")
    static final class Logs implements Callable<Integer> {
        @Mixin private CommonOptions common = new CommonOptions();
        @Mixin private CommonOptions.NodeArgument node = new CommonOptions.NodeArgument();

        @Option(
                names = "--lines",
                defaultValue = "40",
                converter = LabConverters.PositiveIntConverter.class,
                description = "Number of lines (default: ${DEFAULT-VALUE}).")
        private int lines;

        @Override
        public Integer call() {
            var lab = common.openLab();
            var logFile = lab.logFile(node.name);
            var lastLines = lab.lastLogLines(node.name, lines);
            var json =
                    common.newJsonObject().put("node", node.name).put("file", logFile.toString());
            lastLines.forEach(json.putArray("lines")::add);
            return common.print(json, String.join("\n", lastLines) + "\n(" + logFile + ")");
        }
    }

    @Command(
            name = "down",
            description = "Remove a lab, including its processes, networks and files.")
    static final class Down implements Callable<Integer> {
        @Mixin private CommonOptions common = new CommonOptions();

        @Override
        public Integer call() {
            common.openLab().down();
            return common.print(
                    common.newJsonObject().put("name", common.labName).put("removed", true),
                    "Lab '" + common.labName + "' removed.");
        }
    }
}
