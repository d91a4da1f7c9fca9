package dev.belay.chaos;

import dev.belay.chaos.RunningCluster.Permission;
import dev.belay.cli.ClusterApi;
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
                "Lets servers, disks, cables and programs fail at random while clients use a cluster's VMs, and judges what they saw: whether a VM ever ran twice, an acknowledged line or a covered connection was lost, or a VM was not protected again in time. Ends with status 1 if so. A run needs root.")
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
                    "Brings up a lab on this machine, or the containers of deployment/docker/compose.yaml (default: ${DEFAULT-VALUE}).")
    private Ground ground = Ground.LAB;

    @Option(
            names = "--minutes",
            paramLabel = "N",
            defaultValue = "10",
            description =
                    "How long things fail (default: ${DEFAULT-VALUE}). To read all disks at the end takes some minutes more.")
    private int minutes;

    @Option(
            names = "--seed",
            paramLabel = "N",
            description = "The same number gives the same faults. Default: another one each time.")
    private Optional<Long> seed = Optional.empty();

    @Option(
            names = "--servers",
            paramLabel = "K",
            defaultValue = "2",
            description =
                    "Servers of the lab, 2 to 5, beside a witness (default: ${DEFAULT-VALUE}).")
    private int servers;

    @Option(
            names = "--programs",
            description =
                    "In the lab, one more VM: Debian with a web server and a data base, which clients use by HTTPS and SQL.")
    private boolean programs;

    @Option(
            names = "--also",
            paramLabel = "update|join",
            defaultValue = "nothing",
            description =
                    "In the lab: nodes are also updated from the last release to this build and back; or servers also join the cluster, and are removed from it.")
    private LabCluster.Change also = LabCluster.Change.NOTHING;

    @Option(
            names = "--lease",
            paramLabel = "SECONDS",
            description =
                    "In the lab, leases last so long: 3 (default) to 20. A machine that does other work, too, needs more than 3.")
    private Optional<Integer> lease = Optional.empty();

    @Option(
            names = "--only",
            paramLabel = "<fault>",
            split = ",",
            description = "Only these faults, by their words in the history, such as power,join.")
    private List<String> only = List.of();

    @Option(
            names = "--out",
            paramLabel = "FOLDER",
            defaultValue = "target/chaos",
            description =
                    "For the history and, if something is wrong, the logs of all nodes (default: ${DEFAULT-VALUE}).")
    private Path out = Path.of("target/chaos");

    @Option(
            names = "--judge",
            paramLabel = "FOLDER",
            description = "Only judge the history of an earlier run anew.")
    private Optional<Path> judged = Optional.empty();

    @Option(
            names = "--sum",
            paramLabel = "FOLDER",
            split = ",",
            description =
                    "Only tell how often each fault met each level in these earlier runs together. Ends with status 1 if one never did.")
    private List<Path> summed = List.of();

    @Option(
            names = "--vms",
            paramLabel = "<vm>",
            split = ",",
            description =
                    "On your own cluster, which --api names: only these VMs are stopped, started and moved. They run Belay's test guest; see docs/developer/chaos.md.")
    private List<String> vms = List.of();

    @Mixin private final ClusterApi.Options api = new ClusterApi.Options();

    @Option(
            names = "--hit",
            paramLabel = "<server>",
            split = ",",
            description =
                    "On your own cluster: these servers may be emptied, as long as nothing but the named VMs runs there. Default: none.")
    private List<String> hit = List.of();

    @Option(
            names = "--reach",
            paramLabel = "<command>",
            description =
                    "Leads to the servers of --hit as root, like 'ssh root@{}': programs are killed there, too, and networks cut, for a minute at most.")
    private Optional<String> reach = Optional.empty();

    @Option(
            names = "--stop",
            description =
                    "Ends a run that goes on in the folder of --out, as Ctrl-C does: what is broken is mended at once.")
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
            return RunningChaos.end(out) ? tell("It has ended.") : tell("None goes on there.");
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
                    "%d faults with seed %d; history and logs: %s"
                            .formatted(result.faults(), number, out.toAbsolutePath()));
            return tell(result.verdict());
        }
    }

    private void check() {
        refuseIf(
                minutes < 1 || servers < 2 || servers > 5,
                "--minutes takes a number from 1 on, --servers 2 to 5");
        refuseIf(
                lease.filter(seconds -> seconds < 3 || seconds > 20).isPresent(),
                "--lease takes 3 to 20 seconds");
        refuseIf(
                vms.isEmpty() != api.nodes().isEmpty(),
                "Your own cluster takes both: --api with its nodes, and --vms with those that may be touched");
        refuseIf(
                (programs || also != LabCluster.Change.NOTHING || lease.isPresent())
                        && (ground != Ground.LAB || !vms.isEmpty()),
                "--programs, --also and --lease are for the lab");
        refuseIf(
                vms.isEmpty() && !(hit.isEmpty() && reach.isEmpty()),
                "--hit and --reach are for your own cluster, which --api names");
        refuseIf(
                reach.isPresent() && hit.isEmpty(),
                "--reach takes --hit, too, with the servers that may be hit");
        refuseIf(
                reach.map(Reach::parse).filter(way -> !way.namesTheMachine()).isPresent(),
                "--reach needs {} where the server's name goes, like 'ssh root@{}'");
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
                                    servers, programs, also, lease.map(Duration::ofSeconds)),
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
            say("All promises were kept.");
        }
        return verdict.isGood() ? 0 : 1;
    }

    private void say(String line) {
        spec.commandLine().getOut().println(line);
        spec.commandLine().getOut().flush();
    }
}
