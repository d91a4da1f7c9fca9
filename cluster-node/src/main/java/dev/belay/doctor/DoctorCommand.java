package dev.belay.doctor;

import dev.belay.config.FenceAgentSettings;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.fencing.FenceAgentReport;
import dev.belay.input.Mappers;
import dev.belay.node.NodeCommand;
import dev.belay.qemu.QemuInstallation;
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
import tools.jackson.databind.JsonNode;

/** Implements {@code belay doctor}, which checks the local machine and suggests fixes. */
@Command(
        name = "doctor",
        description = {
            "Check this machine for problems and suggest fixes. Makes no changes.",
            "Run as root: before you configure Belay, while a node is running, or when a node fails to start.",
            "Exit code: 1 if any check reports 'bad'."
        })
public final class DoctorCommand implements Callable<Integer> {
    /**
     * Reports the pending checks every 2 s and gives up after 8 s, so that the command normally
     * finishes within 10 s including JVM startup. A check with its own timeout can extend the wait.
     */
    private static final CheckRunner RUNNER = new CheckRunner(Duration.ofSeconds(2), 4);

    @Spec private CommandSpec spec;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = "Node configuration file; default: " + NodeCommand.DEFAULT_CONFIG)
    private Optional<Path> configFile = Optional.empty();

    @Option(names = "--json", description = "Print JSON")
    private boolean json;

    @Override
    public Integer call() throws Exception {
        var out = spec.commandLine().getOut();
        var err = spec.commandLine().getErr();
        var context =
                DoctorContext.read(
                        configFile.orElse(Path.of(NodeCommand.DEFAULT_CONFIG)),
                        configFile.isPresent());
        var findings =
                RUNNER.run(
                        createChecks(context),
                        pending -> {
                            err.println("belay: still checking: " + String.join(", ", pending));
                            err.flush();
                        });
        if (json) {
            out.println(
                    Mappers.PLAIN.writeValueAsString(
                            findings.stream().map(JsonFinding::of).toList()));
        } else {
            print(out, findings);
        }
        out.flush();
        return findings.stream().anyMatch(finding -> finding.verdict() == Verdict.BAD) ? 1 : 0;
    }

    /** The output format of {@code --json}. Scripts depend on the field names. */
    record JsonFinding(String about, String verdict, String fact, @Nullable String remedy) {
        private static JsonFinding of(Finding finding) {
            return new JsonFinding(
                    finding.subject(),
                    finding.verdict().label(),
                    finding.description(),
                    finding.remedy().isEmpty() ? null : finding.remedy());
        }
    }

    private static List<Check> createChecks(DoctorContext context) {
        var settings = context.settings();
        var checks = new ArrayList<Check>();
        checks.add(new ConfigCheck(context.configFindings()));
        var localNodeCheck = new LocalNodeCheck(context);
        // Without a configuration, the local node's endpoint is unknown.
        Supplier<Optional<JsonNode>> localNodeStatus =
                () -> context.isConfigured() ? localNodeCheck.nodeStatus() : Optional.empty();
        if (context.isServer()) {
            checks.add(new ProcessPrivileges.PrivilegeCheck());
            checks.add(new KernelVersionCheck());
            checks.add(
                    new VirtualizationCheck(
                            context.qemuSettings(), settings.settingThatRequiresKvm()));
            checks.add(new ConfinementCheck(context.qemuSettings()));
            checks.add(new TunDeviceCheck());
            checks.add(new SharedStorageCheck(context.qemuSettings()));
            checks.add(new LibvirtCheck(context.qemuSettings().serverName()));
            var installation = new QemuInstallation(context.qemuSettings());
            checks.add(
                    new RequiredProgramsCheck(
                            installation,
                            !settings.stringValue("qemu.system").isBlank(),
                            () ->
                                    localNodeStatus
                                            .get()
                                            .map(node -> node.path("qemu").stringValue(null))));
            checks.add(new LockstepCheck(installation, localNodeStatus));
            checks.add(new RingCheck(context.qemuSettings()));
            var bridgeCheck =
                    new BridgeCheck(TapNames.of(context.qemuSettings()), settings.uplinks());
            checks.add(bridgeCheck);
            checks.add(new BridgeFirewallCheck(bridgeCheck::clientFacingBridges));
            checks.add(new MemoryCheck(context.vmMemoryCapacityMiB()));
            checks.add(new TestedVersionsCheck(Optional.of(installation)));
        } else {
            checks.add(new TestedVersionsCheck(Optional.empty()));
        }
        checks.addAll(DiskCheck.of(settings.dataDir(), settings.disksDir()));
        checks.add(new ClockSyncCheck());
        checks.add(new WireGuardCheck(settings.stringValue("tunnel.program")));
        checks.add(
                new HardwareHealthCheck(
                        List.of(settings.dataDir(), settings.disksDir()), settings.bmc()));
        checks.add(new LocalPortCheck(context));
        if (context.isConfigured()) {
            checks.add(localNodeCheck);
            addRemoteChecks(checks, context, localNodeCheck::mayBeRunning);
        }
        return checks;
    }

    private static void addRemoteChecks(
            List<Check> checks, DoctorContext context, BooleanSupplier isLocalNodeRunning) {
        var settings = context.settings();
        var self = settings.self();
        var otherNodes =
                settings.nodeDirectory().nodes().stream()
                        .filter(node -> !node.equals(self))
                        .toList();
        checks.add(new ConnectivityCheck(otherNodes, context.ports()));
        checks.add(new MtuCheck(otherNodes, context.ports().cluster()));
        var fenceAgents = new TreeMap<String, FenceAgentSettings>();
        settings.fenceAgents()
                .agents()
                .forEach((server, agent) -> {
                    if (!server.equals(self.name())) {
                        fenceAgents.put(server.value(), agent);
                    }
                });
        checks.add(
                new FencingCheck(
                        fenceAgents, new FenceAgentReport(settings.dataDir()), isLocalNodeRunning));
    }

    /** Reports the findings that were collected while the configuration was read. */
    private record ConfigCheck(List<Finding> findings) implements Check {
        @Override
        public String subject() {
            return findings.getFirst().subject();
        }

        @Override
        public List<Finding> run() {
            return findings;
        }
    }

    static void print(PrintWriter out, List<Finding> findings) {
        int subjectWidth =
                findings.stream().mapToInt(finding -> finding.subject().length()).max().orElse(0);
        var lineFormat = "%-7s  %-" + Math.max(1, subjectWidth) + "s  %s";
        for (var finding : findings) {
            out.println(
                    lineFormat.formatted(
                            finding.verdict().label(), finding.subject(), finding.description()));
            if (!finding.remedy().isEmpty()) {
                out.println(lineFormat.formatted("", "", finding.remedy()));
            }
        }
    }
}
