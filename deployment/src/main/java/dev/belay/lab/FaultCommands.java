package dev.belay.lab;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code belay lab} subcommands that inject faults into nodes. */
final class FaultCommands {
    private FaultCommands() {}

    abstract static class NodeFaultCommand implements Callable<Integer> {
        @Mixin CommonOptions options = new CommonOptions();
        @Mixin CommonOptions.NodeArgument node = new CommonOptions.NodeArgument();
    }

    @Command(
            name = "kill",
            description = {
                "Cut a node's power: silently drop its links, then kill all its processes.",
                "Its disks are kept. Use `belay lab start` to power it on again."
            })
    static final class Kill extends NodeFaultCommand {

        @Option(
                names = "--process",
                description = "Kill all processes on the node, but leave its links up.")
        private boolean processesOnly;

        @Override
        public Integer call() {
            var lab = options.openLab();
            if (processesOnly) {
                var faultTime = lab.killProcesses(node.name);
                return options.printActionWithFaultTime(
                        node.name,
                        "kill-process",
                        "all processes on " + node.name + " killed",
                        faultTime);
            }
            var faultTime = lab.cutPower(node.name);
            return options.printActionWithFaultTime(
                    node.name, "kill", "power to " + node.name + " cut", faultTime);
        }
    }

    @Command(
            name = "shutdown",
            description = {
                "Shut down a node gracefully, after migrating or shutting down its VMs.",
                "Waits until the node is off. Use `belay lab start` to power it on again."
            })
    static final class ShutDown extends NodeFaultCommand {

        @Override
        public Integer call() {
            var faultTime = options.openLab().shutDown(node.name);
            return options.printActionWithFaultTime(
                    node.name, "shutdown", node.name + " shut down", faultTime);
        }
    }

    @Command(
            name = "crash",
            description = {
                "Kill a node's JVM. A supervisor restarts it immediately, as systemd would.",
                "If the node's lease expires first, its VMs pause until it is back."
            })
    static final class Crash extends NodeFaultCommand {

        @Option(
                names = "--no-restart",
                description = "Also stop the supervisor, so the JVM stays down until `lab start`.")
        private boolean noRestart;

        @Override
        public Integer call() {
            var lab = options.openLab();
            var faultTime =
                    noRestart
                            ? lab.crashWithoutRestart(node.name)
                            : lab.crashNodeProcess(node.name);
            return options.printActionWithFaultTime(
                    node.name, "crash", "JVM on " + node.name + " killed", faultTime);
        }
    }

    @Command(name = "pause", description = "Pause all processes on a node (SIGSTOP).")
    static final class Pause extends NodeFaultCommand {

        @Option(names = "--process", description = "Pause only the node's JVM, as if it hung.")
        private boolean jvmOnly;

        @Override
        public Integer call() {
            if (jvmOnly) {
                options.openLab().pauseNodeProcess(node.name);
                return options.printAction(
                        node.name, "pause-process", "JVM on " + node.name + " paused");
            }
            options.openLab().pause(node.name);
            return options.printAction(
                    node.name, "pause", "all processes on " + node.name + " paused");
        }
    }

    @Command(name = "resume", description = "Resume a paused node (SIGCONT).")
    static final class Resume extends NodeFaultCommand {

        @Override
        public Integer call() {
            options.openLab().resume(node.name);
            return options.printAction(
                    node.name, "resume", "all processes on " + node.name + " resumed");
        }
    }

    @Command(
            name = "cut",
            description = {
                "Silently drop a node's cluster traffic.",
                "The node's API and VMs remain reachable on the client network."
            })
    static final class Cut extends NodeFaultCommand {

        @Option(
                names = "--direction",
                defaultValue = "both",
                converter = LabConverters.DirectionConverter.class,
                description = {"Traffic to drop: in, out or both", "(default: ${DEFAULT-VALUE})."})
        private Lab.Direction direction = Lab.Direction.BOTH;

        @Option(
                names = "--from",
                paramLabel = "NODE",
                description = "Only drop traffic between the node and this peer.")
        private Optional<String> peer = Optional.empty();

        @Option(
                names = "--link",
                paramLabel = "N",
                description = "Only cut link 1 or 2 (see up --links).")
        private Optional<Integer> link = Optional.empty();

        @Option(
                names = "--how",
                paramLabel = "MODE",
                converter = LabConverters.LinkFaultConverter.class,
                description =
                        "With --link: silent (default), lossy, large (drop only large packets) or carrier.")
        private Optional<LinkFault> fault = Optional.empty();

        private int cutOneLink() {
            if (link.isEmpty() || peer.isPresent()) {
                throw new LabUsageException(
                        "--how requires --link, and neither can be combined with --from");
            }
            options.openLab()
                    .cutLink(node.name, link.get(), fault.orElse(LinkFault.SILENT), direction);
            return options.printAction(
                    node.name,
                    "cut",
                    "link %1$d on %2$s is faulty until `belay lab heal %2$s`"
                            .formatted(link.get(), node.name));
        }

        @Override
        public Integer call() {
            if (link.isPresent() || fault.isPresent()) {
                return cutOneLink();
            }
            if (peer.isPresent()) {
                options.openLab().cutNetwork(node.name, peer.get(), direction);
                return options.printAction(
                        node.name,
                        "cut",
                        switch (direction) {
                            case IN ->
                                    node.name
                                            + " no longer receives cluster traffic from "
                                            + peer.get();
                            case OUT ->
                                    peer.get()
                                            + " no longer receives cluster traffic from "
                                            + node.name;
                            case BOTH ->
                                    node.name
                                            + " and "
                                            + peer.get()
                                            + " are cut off from each other; other nodes are unaffected";
                        });
            }
            options.openLab().cutNetwork(node.name, direction);
            return options.printAction(
                    node.name,
                    "cut",
                    switch (direction) {
                        case IN ->
                                "dropping all traffic to " + node.name + " on the cluster network";
                        case OUT ->
                                "dropping all traffic from "
                                        + node.name
                                        + " on the cluster network";
                        case BOTH -> "the cluster link on " + node.name + " is cut";
                    });
        }
    }

    @Command(name = "heal", description = "Restore a node's cluster link, undoing all its faults.")
    static final class Heal extends NodeFaultCommand {

        @Override
        public Integer call() {
            options.openLab().healNetwork(node.name);
            return options.printAction(
                    node.name, "heal", "the cluster link on " + node.name + " is restored");
        }
    }

    @Command(
            name = "switch",
            description = {
                "Power the cluster switch off or on.",
                "While it is off, no cluster link has a carrier. The client network is unaffected."
            })
    static final class Switch implements Callable<Integer> {
        enum Power {
            OFF,
            ON
        }

        @Mixin CommonOptions options = new CommonOptions();

        @Parameters(
                paramLabel = "POWER",
                converter = LabConverters.PowerConverter.class,
                description = "off or on.")
        private Power power = Power.ON;

        @Override
        public Integer call() {
            if (power == Power.OFF) {
                options.openLab().powerOffSwitch();
                return options.printLabAction("switch-off", "the cluster switch is off");
            }
            options.openLab().powerOnSwitch();
            return options.printLabAction("switch-on", "the cluster switch is on");
        }
    }

    @Command(
            name = "flap",
            description = {
                "Repeatedly cut and restore a node's cluster link.",
                "Waits until the time is up and leaves the link working."
            })
    static final class Flap extends NodeFaultCommand {

        @Option(
                names = "--every",
                paramLabel = "TIME",
                defaultValue = "1s",
                converter = LabConverters.DurationConverter.class,
                description =
                        "How long the link stays down or up each time (default: ${DEFAULT-VALUE}).")
        private Duration interval = Duration.ofSeconds(1);

        @Option(
                names = "--for",
                paramLabel = "TIME",
                defaultValue = "1m",
                converter = LabConverters.DurationConverter.class,
                description = "Total duration (default: ${DEFAULT-VALUE}).")
        private Duration duration = Duration.ofMinutes(1);

        @Override
        public Integer call() {
            options.openLab().flapNetwork(node.name, interval, duration);
            return options.printAction(
                    node.name,
                    "flap",
                    "the cluster link on " + node.name + " has stopped flapping and is restored");
        }
    }

    @Command(
            name = "clock",
            description = {
                "Shift a node's wall clock. Monotonic clocks are unaffected.",
                "The lab must have been started with --fake-clock."
            })
    static final class ShiftClock extends NodeFaultCommand {

        @Parameters(
                index = "1",
                paramLabel = "OFFSET",
                converter = LabConverters.DurationConverter.class,
                description =
                        "Offset from the host's clock: +1h or +30s (ahead), -- -1h (behind), 0 (reset).")
        private Duration offset = Duration.ZERO;

        @Override
        public Integer call() {
            options.openLab().shiftClock(node.name, offset);
            return options.printAction(
                    node.name,
                    "clock",
                    "the clock on " + node.name + " is offset by " + offset.toSeconds() + " s");
        }
    }
}
