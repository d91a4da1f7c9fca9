package dev.belay.lab;

import dev.belay.lab.ComponentFault.Component;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code belay lab} subcommands that break and repair a node's disk or network links. */
final class ComponentCommands {
    private ComponentCommands() {}

    @Command(
            name = "fail",
            description = {
                "Inject a disk or network failure on a node.",
                "The fault persists until `belay lab repair`, even across power cuts."
            })
    static final class Fail extends FaultCommands.NodeFaultCommand {

        @Parameters(
                index = "1",
                paramLabel = "COMPONENT",
                converter = LabConverters.ComponentConverter.class,
                description =
                        "disk (VM storage; the cluster log is unaffected), uplink (to the client network) or link (to the cluster network).")
        private Component component = Component.DISK;

        @Option(
                names = "--how",
                paramLabel = "MODE",
                description = {
                    "Disk failure mode: error (default; all I/O fails), hang (reads and writes block), full, read-only or slow (5 writes per second).",
                    "Uplink failure mode: carrier (default; link down) or silent (all packets are dropped).",
                    "Link failure mode: lossy (default; 1 in 10 packets is dropped), congested (50 Mbit/s with a 400 ms queue) or distant (500 ms round trip)."
                })
        private Optional<String> mode = Optional.empty();

        @Override
        public Integer call() {
            var fault = ComponentFault.of(component, mode);
            options.openLab().injectFault(node.name, fault);
            return options.printAction(
                    node.name,
                    "fail",
                    "the %s on %s is now broken (%s)"
                            .formatted(component.label(), node.name, fault.mode()));
        }
    }

    @Command(
            name = "repair",
            description = {
                "Repair a node's disk, uplink or link.",
                "By default, repair all three, undo all cuts and resume a hung JVM."
            })
    static final class Repair implements Callable<Integer> {
        @Mixin CommonOptions options = new CommonOptions();

        @Parameters(
                index = "0",
                arity = "0..1",
                paramLabel = "NODE",
                description = "Node name (default: all nodes and the cluster switch).")
        private Optional<String> node = Optional.empty();

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "COMPONENT",
                converter = LabConverters.ComponentConverter.class,
                description = "disk, uplink or link.")
        private Optional<Component> component = Optional.empty();

        @Override
        public Integer call() {
            var lab = options.openLab();
            if (node.isEmpty()) {
                lab.repairAll();
                return options.printLabAction("repair", "all components and links are repaired");
            }
            var name = node.get();
            if (component.isEmpty()) {
                lab.repairNode(name);
                return options.printAction(
                        name, "repair", "all components and links on " + name + " are repaired");
            }
            var outcome =
                    lab.repair(name, component.get()).isEmpty() ? "was not broken" : "is repaired";
            return options.printAction(
                    name,
                    "repair",
                    "the %s on %s %s".formatted(component.get().label(), name, outcome));
        }
    }
}
