package dev.belay.chaos;

import dev.belay.chaos.RunningCluster.Permission;
import dev.belay.judge.Judge;
import dev.belay.judge.Judge.Verdict;
import dev.belay.judge.Matrix;
import dev.belay.lab.Elapsed;
import dev.belay.lab.LabCommand;
import dev.belay.lab.LabOptions.Progress;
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

/** {@code belay chaos}. */
@Command(
        name = "belay chaos",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description =
                "Inject random server, disk, network and process faults while clients use a cluster's VMs, then check the recorded history. Exits with status 1 if a VM ran twice, an acknowledged write or a protected connection was lost, or protection was not restored in time. A run requires root.")
public final class ChaosCommand implements Callable<Integer> {
    private static final int MOST_SHOWN = 20;

    /** The cluster in which things fail. */
    enum Ground {
        LAB,
        DOCKER
    }

    @Option(
            names = "--on",
            paramLabel = "lab|docker",
            defaultValue = "lab",
            description =
                    "Start a lab on this machine, or the containers in deployment/docker/compose.yaml (default: ${DEFAULT-VALUE}).")
    private Ground ground = Ground.LAB;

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
    private int servers;

    @Option(
            names = "--programs",
            description =
                    "Lab only: add a Debian VM with a web server and a database, with HTTPS and SQL clients.")
    private boolean programs;

    @Option(
            names = "--libvirt",
            description =
                    "Lab only: give the servers libvirt, and add a VM that is adopted from it.")
    private boolean libvirt;

    @Option(
            names = "--also",
            paramLabel = "update|join",
            defaultValue = "nothing",
            description =
                    "Lab only: also update nodes from the last release to this build and roll them back (update), or add and remove servers (join).")
    private LabCluster.Change also = LabCluster.Change.NOTHING;

    @Option(
            names = "--lease",
            paramLabel = "SECONDS",
            description =
                    "Lab only: lease duration, 3 (default) to 20. Use more than 3 on a busy machine.")
    private Optional<Integer> lease = Optional.empty();

    @Option(
            names = "--only",
            paramLabel = "<fault>",
            split = ",",
            description = "Inject only these faults, named as in the history, such as power,join.")
    private List<String> only = List.of();

    @Option(
            names = "--out",
            paramLabel = "DIR",
            defaultValue = "target/chaos",
            description =
                    "Directory for the history and, on failure, all node logs (default: ${DEFAULT-VALUE}).")
    private Path out = Path.of("target/chaos");

    @Option(
            names = "--judge",
            paramLabel = "DIR",
            description = "Only recheck the history of an earlier run.")
    private Optional<Path> judged = Optional.empty();

    @Option(
            names = "--sum",
            paramLabel = "DIR",
            split = ",",
            description =
                    "Only report how often each fault hit each protection level across these earlier runs. Exits with status 1 if a combination is missing.")
    private List<Path> summed = List.of();

    @Option(
            names = "--vms",
            paramLabel = "<vm>",
            split = ",",
            description =
                    "With --api: the only VMs in your cluster that may be stopped, started and migrated. They must run Belay's test guest; see docs/developer/chaos.md.")
    private List<String> vms = List.of();

    @Mixin private final ClusterApi.Options api = new ClusterApi.Options();

    @Option(
            names = "--hit",
            paramLabel = "<server>",
            split = ",",
            description =
                    "With --api: servers that may be evacuated, provided they run only VMs listed in --vms (default: none).")
    private List<String> hit = List.of();

    @Option(
            names = "--reach",
            paramLabel = "<command>",
            description =
                    "Command for root access to the --hit servers, such as 'ssh root@{}'. Allows killing processes there and cutting their network for up to a minute.")
    private Optional<String> reach = Optional.empty();

    @Option(
            names = "--stop",
            description =
                    "Stop the run that uses the --out directory and undo its faults immediately, like Ctrl-C.")
    private boolean stop;

    @Spec private CommandSpec spec = CommandSpec.create();

    private ChaosCommand() {}

    public static void main(String[] words) {
        System.exit(
                LabCommand.plainErrors(
                                new CommandLine(new ChaosCommand())
                                        .setCaseInsensitiveEnumValuesAllowed(true))
                        .execute(words));
    }

    @Override
    public Integer call() throws IOException {
        if (judged.isPresent()) {
            return tell(Judge.judge(ChaosRun.history(judged.get())));
        }
        if (!summed.isEmpty()) {
            return tell(Matrix.of(summed.stream().map(ChaosRun::history).toList()));
        }
        if (stop) {
            return RunningChaos.end(out)
                    ? tell("The run has stopped.")
                    : tell("No run is active in that directory.");
        }
        check();
        long number = seed.orElseGet(() -> System.nanoTime() % 1_000_000);
        var progress = new Elapsed(System.err);
        progress.say("seed " + number);
        var plan = new ChaosRun.Plan(number, Duration.ofMinutes(minutes), out, only);
        // A mistyped word is told at once, and not when the cluster is up.
        var _ = plan.of(List.of(FaultKind.values()));
        var run = new ChaosRun(plan, () -> cluster(progress), progress);
        try (var _ = RunningChaos.in(out, run::end)) {
            var result = run.run();
            say(
                    "%d faults with seed %d; %s: %s"
                            .formatted(
                                    result.faults(),
                                    number,
                                    result.isGood() ? "history" : "history and logs",
                                    out.toAbsolutePath()));
            return tell(result.verdict());
        }
    }

    private void check() {
        refuseIf(
                minutes < 1 || servers < 2 || servers > 5,
                "--minutes must be at least 1, and --servers between 2 and 5");
        refuseIf(
                lease.filter(seconds -> seconds < 3 || seconds > 20).isPresent(),
                "--lease must be 3 to 20 seconds");
        refuseIf(
                vms.isEmpty() != api.nodes().isEmpty(),
                "Testing your own cluster requires both --api (its nodes) and --vms (the VMs that may be disrupted)");
        refuseIf(
                libvirt && (programs || also != LabCluster.Change.NOTHING),
                "--libvirt cannot be combined with --programs or --also");
        refuseIf(
                (programs || libvirt || also != LabCluster.Change.NOTHING || lease.isPresent())
                        && (ground != Ground.LAB || !vms.isEmpty()),
                "--programs, --libvirt, --also and --lease apply only to the lab");
        refuseIf(
                vms.isEmpty() && !(hit.isEmpty() && reach.isEmpty()),
                "--hit and --reach apply only to your own cluster and require --api");
        refuseIf(
                reach.isPresent() && hit.isEmpty(),
                "--reach requires --hit to list the servers that may be disrupted");
        refuseIf(
                reach.map(Reach::parse).filter(way -> !way.namesTheMachine()).isPresent(),
                "--reach must contain {} as a placeholder for the server name, as in 'ssh root@{}'");
    }

    private void refuseIf(boolean isWrong, String why) {
        if (isWrong) {
            throw new ParameterException(spec.commandLine(), why);
        }
    }

    private TestedCluster cluster(Progress progress) {
        if (!vms.isEmpty()) {
            return RunningCluster.of(api.open(), new Permission(vms, hit, reach.map(Reach::parse)));
        }
        return switch (ground) {
            case LAB ->
                    LabCluster.up(
                            new LabCluster.Layout(
                                    servers,
                                    programs,
                                    libvirt,
                                    also,
                                    lease.map(Duration::ofSeconds)),
                            progress);
            case DOCKER -> DockerCluster.up(progress);
        };
    }

    private int tell(String line) {
        say(line);
        return 0;
    }

    private int tell(Matrix matrix) {
        matrix.lines().forEach(this::say);
        matrix.missing().forEach(cell -> say("NOT PROVED  " + cell));
        return matrix.missing().isEmpty() ? 0 : 1;
    }

    private int tell(Verdict verdict) {
        verdict.report().forEach(this::say);
        var violations = verdict.violations();
        violations.stream()
                .limit(MOST_SHOWN)
                .forEach(broken ->
                        say(
                                "BROKEN  %s: %s: %s"
                                        .formatted(broken.rule(), broken.vm(), broken.what())));
        if (violations.size() > MOST_SHOWN) {
            say("… and %d more".formatted(violations.size() - MOST_SHOWN));
        }
        verdict.doubts().forEach(doubt -> say("NOT PROVED  " + doubt));
        if (verdict.isGood()) {
            say("All invariants held.");
        }
        return verdict.isGood() ? 0 : 1;
    }

    private void say(String line) {
        spec.commandLine().getOut().println(line);
        spec.commandLine().getOut().flush();
    }
}
