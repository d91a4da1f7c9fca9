package dev.belay.lab;

import dev.belay.lab.ComponentFault.Component;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The {@code belay lab} subcommands that break and repair a node's disk or its uplink to the client
 * network.
 */
final class ComponentCommands {
    private ComponentCommands() {}

    @Command(
            name = "fail",
            description = {
                "Inject a disk or uplink failure on a node.",
                "The fault persists until `belay lab repair`, even across power cuts."
            })
    static final class Fail extends FaultCommands.NodeFaultCommand {

        @Parameters(
                index = "1",
                paramLabel = "COMPONENT",
                converter = LabConverters.ComponentConverter.class,
                description =
                        "disk (VM storage; the cluster log is unaffected) or uplink (the link to the client network).")
        private Component component = Component.DISK;

        @Option(
                names = "--how",
                paramLabel = "MODE",
                description = {
                    "Disk failure mode: error (default; all I/O fails), hang (writes block), full or read-only.",
                    "Uplink failure mode: carrier (default; link down) or silent (all packets are dropped)."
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
            description =
                    "Repair a node's disk or uplink. By default, repair both and undo all cuts.")
    static final class Repair extends FaultCommands.NodeFaultCommand {

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "COMPONENT",
                converter = LabConverters.ComponentConverter.class,
                description = "disk or uplink.")
        private Optional<Component> component = Optional.empty();

        @Override
        public Integer call() {
            var lab = options.openLab();
            var repairedFaults =
                    lab.repair(
                            node.name,
                            component
                                    .map(selected -> new Component[] {selected})
                                    .orElse(Component.values()));
            if (component.isEmpty()) {
                lab.healNetwork(node.name);
            }
            return options.printAction(
                    node.name,
                    "repair",
                    component.isEmpty()
                            ? "all components and links on " + node.name + " are repaired"
                            : repairedFaults.isEmpty()
                                    ? "the %s on %s was not broken"
                                            .formatted(component.get().label(), node.name)
                                    : "the %s on %s is repaired"
                                            .formatted(component.get().label(), node.name));
        }
    }
}
