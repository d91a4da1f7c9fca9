package dev.belay.lab;

import dev.belay.lab.PartFault.Part;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Breaking single parts of a lab's nodes, and mending them. */
final class PartCommands {
    private PartCommands() {}

    @Command(
            name = "fail",
            description = {
                "Inject a disk or uplink failure on a node.",
                "The fault persists until `belay lab repair`, even across power cuts."
            })
    static final class Fail extends FaultCommands.OnNode {

        @Parameters(
                index = "1",
                paramLabel = "COMPONENT",
                converter = Words.PartWord.class,
                description =
                        "disk (VM storage; the cluster log is unaffected) or uplink (the link to the client network).")
        private Part part = Part.DISK;

        @Option(
                names = "--how",
                paramLabel = "MODE",
                description = {
                    "Disk failure mode: error (default; all I/O fails), hang (writes block), full or read-only.",
                    "Uplink failure mode: carrier (default; link down) or silent (all packets are dropped)."
                })
        private Optional<String> how = Optional.empty();

        @Override
        public Integer call() {
            var fault = PartFault.of(part, how);
            common.lab().fail(node.name, fault);
            return common.done(
                    node.name,
                    "fail",
                    "the %s on %s is now broken (%s)"
                            .formatted(part.word(), node.name, fault.how()));
        }
    }

    @Command(
            name = "repair",
            description =
                    "Repair a node's disk or uplink. By default, repair both and undo all cuts.")
    static final class Repair extends FaultCommands.OnNode {

        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "COMPONENT",
                converter = Words.PartWord.class,
                description = "disk or uplink.")
        private Optional<Part> part = Optional.empty();

        @Override
        public Integer call() {
            var lab = common.lab();
            var mended =
                    lab.repair(node.name, part.map(one -> new Part[] {one}).orElse(Part.values()));
            if (part.isEmpty()) {
                lab.heal(node.name);
            }
            return common.done(
                    node.name,
                    "repair",
                    part.isEmpty()
                            ? "all components and links on " + node.name + " are repaired"
                            : mended.isEmpty()
                                    ? "the %s on %s was not broken"
                                            .formatted(part.get().word(), node.name)
                                    : "the %s on %s is repaired"
                                            .formatted(part.get().word(), node.name));
        }
    }
}
