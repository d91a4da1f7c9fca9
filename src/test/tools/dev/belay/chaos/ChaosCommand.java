package dev.belay.chaos;

import dev.belay.chaos.ExistingCluster.Scope;
import dev.belay.judge.CoverageMatrix;
import dev.belay.judge.HistoryChecker;
import dev.belay.judge.HistoryChecker.Verdict;
import dev.belay.lab.LabCommand;
import dev.belay.lab.LabOptions.ProgressListener;
import dev.belay.lab.TimedProgress;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Implements {@code belay chaos}, which injects random faults and then checks the recorded history.
 */
@Command(
        name = "belay chaos",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description =
                "Inject random server, disk, network and process faults while clients use a cluster's VMs, then check the recorded history. Exits with status 1 if a VM ran twice or rebooted needlessly, an acknowledged write or a protected connection was lost, or protection was not restored or a damaged disk copy not repaired in time. A run requires root.")
public final class ChaosCommand implements Callable<Integer> {
    private static final int MAX_VIOLATIONS_SHOWN = 20;

    enum Environment {
        LAB,
        DOCKER
    }

    @Option(
            names = "--on",
            paramLabel = "lab|docker",
            defaultValue = "lab",
            description =
                    "Start a lab on this machine, or the containers in deployment/docker/compose.yaml (default: ${DEFAULT-VALUE}).")
    private Environment environment = Environment.LAB;

    @Option(
            names = "--minutes",
            paramLabel = "N",
            defaultValue = "10",
            description =
                    "How long to inject faults (default: ${DEFAULT-VALUE}). Verifying the disks afterward takes a few more minutes.")
    private int minutes;

    @Option(
            names = "--seed",
            paramLabel = "N",
            description = "Seed for a reproducible fault sequence (default: random).")
    private Optional<Long> seed = Optional.empty();

    @Option(
            names = "--servers",
            paramLabel = "K",
            defaultValue = "2",
            description =
                    "Number of lab servers, 2 to 5, in addition to a witness (default: ${DEFAULT-VALUE}).")
    private int serverCount;

    @Option(
            names = "--programs",
            description =
                    "Lab only: add a Debian VM with a web server and a database, with HTTPS and SQL clients.")
    private boolean withApplications;

    @Option(
            names = "--libvirt",
            description =
                    "Lab only: run libvirt on the servers, and add a libvirt VM that Belay adopts.")
    private boolean withLibvirt;

    @Option(
            names = "--ceph",
            description = "Lab only: run Ceph, and add a VM on one of its images.")
    private boolean withCeph;

    @Option(
            names = "--links",
            paramLabel = "N",
            description =
                    "Lab only: the number of cluster links. With 2, single links fail too. Default: 1.")
    private int linkCount = 1;

    @Option(
            names = "--also",
            paramLabel = "update|join|site",
            defaultValue = "nothing",
            description =
                    "Lab only: also update nodes from the last release to this build and roll them back (update), add and remove servers (join), or replicate to a second site and disturb the link to it (site).")
    private LabCluster.ClusterChange clusterChange = LabCluster.ClusterChange.NOTHING;

    @Option(
            names = "--lease",
            paramLabel = "SECONDS",
            description =
                    "Lab only: lease duration, 3 (default) to 20. Use more than 3 on a busy machine.")
    private Optional<Integer> leaseSeconds = Optional.empty();

    @Option(
            names = "--only",
            paramLabel = "<fault>",
            split = ",",
            description =
                    "Inject only these faults, such as power,join. The names are those in a run's history file.")
    private List<String> selectedFaults = List.of();

    @Option(
            names = "--out",
            paramLabel = "DIR",
            defaultValue = "target/chaos",
            description =
                    "Directory for the history and, on failure, all node logs (default: ${DEFAULT-VALUE}).")
    private Path outputDirectory = Path.of("target/chaos");

    @Option(
            names = "--judge",
            paramLabel = "DIR",
            description = "Only recheck the history of an earlier run.")
    private Optional<Path> runToCheck = Optional.empty();

    @Option(
            names = "--sum",
            paramLabel = "DIR",
            split = ",",
            description =
                    "Only report how often each fault hit each protection level across these earlier runs. Exits with status 1 if a combination is missing.")
    private List<Path> runsToSummarize = List.of();

    @Option(
            names = "--vms",
            paramLabel = "<vm>",
            split = ",",
            description =
                    "With --api: the only VMs in your cluster that may be stopped, started and migrated. They must run Belay's test guest; see docs/developer/chaos.md.")
    private List<String> vms = List.of();

    @Mixin private final ClusterApi.Options apiOptions = new ClusterApi.Options();

    @Option(
            names = "--hit",
            paramLabel = "<server>",
            split = ",",
            description =
                    "With --api: servers that may be evacuated, provided they run only VMs listed in --vms (default: none).")
    private List<String> targetServers = List.of();

    @Option(
            names = "--reach",
            paramLabel = "<command>",
            description =
                    "Command for root access to the --hit servers, such as 'ssh root@{}'. Allows killing processes there and cutting their network for up to a minute.")
    private Optional<String> remoteShellCommand = Optional.empty();

    @Option(
            names = "--stop",
            description =
                    "Stop the run that uses the --out directory and undo its faults immediately, like Ctrl-C.")
    private boolean stopRequested;

    @Spec private CommandSpec spec = CommandSpec.create();

    private ChaosCommand() {}

    public static void main(String[] args) {
        System.exit(
                LabCommand.withErrorHandler(
                                new CommandLine(new ChaosCommand())
                                        .setCaseInsensitiveEnumValuesAllowed(true))
                        .execute(args));
    }

    @Override
    public Integer call() throws IOException {
        if (runToCheck.isPresent()) {
            return printAndGetExitCode(
                    HistoryChecker.check(ChaosRun.historyFile(runToCheck.get())));
        }
        if (!runsToSummarize.isEmpty()) {
            return printAndGetExitCode(
                    CoverageMatrix.of(
                            runsToSummarize.stream().map(ChaosRun::historyFile).toList()));
        }
        if (stopRequested) {
            return RunPidFile.stopRun(outputDirectory)
                    ? printAndSucceed("The run has stopped.")
                    : printAndSucceed("No run is active in that directory.");
        }
        validateOptions();
        long actualSeed = seed.orElseGet(() -> System.nanoTime() % 1_000_000);
        var progress = new TimedProgress(System.err);
        progress.report("seed " + actualSeed);
        var plan =
                new ChaosRun.Plan(
                        actualSeed, Duration.ofMinutes(minutes), outputDirectory, selectedFaults);
        // Reject unknown fault names before the cluster is started.
        var _ = plan.selectFaults(List.of(FaultKind.values()));
        var run = new ChaosRun(plan, () -> openCluster(progress), progress);
        try (var _ = RunPidFile.create(outputDirectory, run::stop)) {
            var result = run.run();
            print(
                    "%d faults with seed %d; %s: %s"
                            .formatted(
                                    result.faultCount(),
                                    actualSeed,
                                    result.passed() ? "history" : "history and logs",
                                    outputDirectory.toAbsolutePath()));
            return printAndGetExitCode(result.verdict());
        }
    }

    private void validateOptions() {
        rejectIf(
                minutes < 1 || serverCount < 2 || serverCount > 5,
                "--minutes must be at least 1, and --servers between 2 and 5");
        rejectIf(
                leaseSeconds.filter(seconds -> seconds < 3 || seconds > 20).isPresent(),
                "--lease must be 3 to 20 seconds");
        rejectIf(
                vms.isEmpty() != apiOptions.nodeUris().isEmpty(),
                "Testing your own cluster requires both --api (its nodes) and --vms (the VMs that may be disrupted)");
        rejectIf(
                withLibvirt
                        && (withApplications || clusterChange != LabCluster.ClusterChange.NOTHING),
                "--libvirt cannot be combined with --programs or --also");
        rejectIf(
                withCeph
                        && (withLibvirt
                                || withApplications
                                || clusterChange != LabCluster.ClusterChange.NOTHING),
                "--ceph cannot be combined with --libvirt, --programs or --also");
        rejectIf(
                (withApplications
                                || withLibvirt
                                || withCeph
                                || clusterChange != LabCluster.ClusterChange.NOTHING
                                || linkCount != 1
                                || leaseSeconds.isPresent())
                        && (environment != Environment.LAB || !vms.isEmpty()),
                "--programs, --libvirt, --also, --links and --lease apply only to the lab");
        rejectIf(
                vms.isEmpty() && !(targetServers.isEmpty() && remoteShellCommand.isEmpty()),
                "--hit and --reach apply only to your own cluster and require --api");
        rejectIf(
                remoteShellCommand.isPresent() && targetServers.isEmpty(),
                "--reach requires --hit to list the servers that may be disrupted");
        rejectIf(
                remoteShellCommand
                        .map(RemoteShell::parse)
                        .filter(shell -> !shell.hasPlaceholder())
                        .isPresent(),
                "--reach must contain {} as a placeholder for the server name, as in 'ssh root@{}'");
    }

    private void rejectIf(boolean isInvalid, String message) {
        if (isInvalid) {
            throw new ParameterException(spec.commandLine(), message);
        }
    }

    private TargetCluster openCluster(ProgressListener progress) {
        if (!vms.isEmpty()) {
            return ExistingCluster.of(
                    apiOptions.connect(),
                    new Scope(vms, targetServers, remoteShellCommand.map(RemoteShell::parse)));
        }
        return switch (environment) {
            case LAB ->
                    LabCluster.start(
                            new LabCluster.Layout(
                                    serverCount,
                                    withApplications,
                                    withLibvirt,
                                    withCeph,
                                    clusterChange,
                                    leaseSeconds.map(Duration::ofSeconds),
                                    linkCount),
                            progress);
            case DOCKER -> DockerCluster.start(progress);
        };
    }

    private int printAndSucceed(String line) {
        print(line);
        return 0;
    }

    private int printAndGetExitCode(CoverageMatrix matrix) {
        matrix.formatTable().forEach(this::print);
        matrix.missingCombinations().forEach(combination -> print("NOT PROVED  " + combination));
        return matrix.missingCombinations().isEmpty() ? 0 : 1;
    }

    private int printAndGetExitCode(Verdict verdict) {
        verdict.report().forEach(this::print);
        var violations = verdict.violations();
        violations.stream()
                .limit(MAX_VIOLATIONS_SHOWN)
                .forEach(violation ->
                        print(
                                "BROKEN  %s: %s: %s"
                                        .formatted(
                                                violation.rule(),
                                                violation.vm(),
                                                violation.description())));
        if (violations.size() > MAX_VIOLATIONS_SHOWN) {
            print("… and %d more".formatted(violations.size() - MAX_VIOLATIONS_SHOWN));
        }
        verdict.inconclusiveReasons().forEach(reason -> print("NOT PROVED  " + reason));
        if (verdict.isPassing()) {
            print("All invariants held.");
        }
        return verdict.isPassing() ? 0 : 1;
    }

    private void print(String line) {
        spec.commandLine().getOut().println(line);
        spec.commandLine().getOut().flush();
    }
}
