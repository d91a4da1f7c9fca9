package dev.belay.doctor;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.config.FenceAgentSettings;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.fencing.FenceAgentReport;
import dev.belay.input.Mappers;
import dev.belay.node.NodeCommand;
import dev.belay.qemu.Installation;
import dev.belay.qemu.network.TapNames;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code belay doctor}. */
@Command(
        name = "doctor",
        description = {
            "Check this machine for problems and suggest fixes. Makes no changes.",
            "Run as root: before you configure Belay, while a node is running, or when a node fails to start.",
            "Exit code: 1 if any check reports 'bad'."
        })
public final class DoctorCommand implements Callable<Integer> {
    /** People wait ten seconds in all, and Java takes one of them. */
    private static final Examination EXAMINATION = new Examination(Duration.ofSeconds(2), 4);

    @Spec
    private CommandSpec spec;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = "Node configuration file; default: " + NodeCommand.USUAL_CONFIG)
    private Optional<Path> config = Optional.empty();

    @Option(names = "--json", description = "Print JSON")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        var out = spec.commandLine().getOut();
        var err = spec.commandLine().getErr();
        var plan = Plan.read(config.orElse(Path.of(NodeCommand.USUAL_CONFIG)), config.isPresent());
        var findings =
                EXAMINATION.of(
                        checks(plan),
                        left -> {
                            err.println("belay: still checking: " + String.join(", ", left));
                            err.flush();
                        });
        if (json) {
            out.println(
                    Mappers.PLAIN
                            .writeValueAsString(findings.stream().map(Shown::of).toList()));
        } else {
            print(out, findings);
        }
        out.flush();
        return findings.stream().anyMatch(finding -> finding.verdict() == Verdict.BAD) ? 1 : 0;
    }

    /** A finding for programs: its fields stay. */
    record Shown(String about, String verdict, String fact, @Nullable String remedy) {
        private static Shown of(Finding finding) {
            return new Shown(
                    finding.about(),
                    finding.verdict().word(),
                    finding.fact(),
                    finding.remedy().isEmpty() ? null : finding.remedy());
        }
    }

    private static List<Check> checks(Plan plan) {
        var settings = plan.settings();
        var checks = new ArrayList<Check>();
        checks.add(new Known(plan.findings()));
        var running = new RunningHere(plan);
        // Without a configuration nobody has said where a node would answer.
        Supplier<Optional<JsonNode>> self =
                () -> plan.isConfigured() ? running.self() : Optional.empty();
        if (plan.isServer()) {
            checks.add(new Rights.Look());
            checks.add(new Kernel());
            checks.add(new Virtualisation(plan.qemu(), settings.onlyWithKvm()));
            checks.add(new ConfinementCheck(plan.qemu()));
            checks.add(new Tun());
            checks.add(new LibvirtCheck(plan.qemu().serverName()));
            var installation = new Installation(plan.qemu());
            checks.add(
                    new Programs(
                            installation,
                            !settings.text("qemu.system").isBlank(),
                            () -> self.get().map(node -> node.path("qemu").textValue())));
            checks.add(new Lockstep(installation, self));
            var bridges = new Bridges(TapNames.of(plan.qemu()), settings.uplinks());
            checks.add(bridges);
            checks.add(new BridgeFirewall(bridges::outward));
            checks.add(new Memory(plan.memoryMiB()));
            checks.add(new TestedVersions(Optional.of(installation)));
        } else {
            checks.add(new TestedVersions(Optional.empty()));
        }
        checks.add(new Disks(settings.dataDir(), settings.disksDir()));
        checks.add(new Clock());
        checks.add(new TunnelKit(settings.text("tunnel.program")));
        checks.add(new Parts());
        checks.add(new OwnPorts(plan));
        if (plan.isConfigured()) {
            checks.add(running);
            addOthers(checks, plan, running::isThere);
        }
        return checks;
    }

    /** Adds what is to be seen of the other machines. */
    private static void addOthers(List<Check> checks, Plan plan, BooleanSupplier isRunning) {
        var settings = plan.settings();
        var self = settings.self();
        var others =
                settings.directory().nodes().stream().filter(node -> !node.equals(self)).toList();
        checks.add(new OtherNodes(others, plan.ports()));
        checks.add(new LargePackets(others, plan.ports().cluster()));
        var agents = new TreeMap<String, FenceAgentSettings>();
        settings.fenceAgents()
                .agents()
                .forEach((server, agent) -> {
                    if (!server.equals(self.name())) {
                        agents.put(server.value(), agent);
                    }
                });
        checks.add(new Fencing(agents, new FenceAgentReport(settings.dataDir()), isRunning));
    }

    /** What was found before all else, which depends on it. */
    private record Known(List<Finding> findings) implements Check {
        @Override
        public String about() {
            return findings.getFirst().about();
        }

        @Override
        public List<Finding> look() {
            return findings;
        }
    }

    /** Prints a line for each finding, and its remedy below it. */
    static void print(PrintWriter out, List<Finding> findings) {
        int width = findings.stream().mapToInt(one -> one.about().length()).max().orElse(0);
        var line = "%-7s  %-" + Math.max(1, width) + "s  %s";
        for (var finding : findings) {
            out.println(line.formatted(finding.verdict().word(), finding.about(), finding.fact()));
            if (!finding.remedy().isEmpty()) {
                out.println(line.formatted("", "", finding.remedy()));
            }
        }
    }
}
