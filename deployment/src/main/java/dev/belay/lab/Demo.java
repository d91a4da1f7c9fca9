package dev.belay.lab;

import dev.belay.os.TimeMark;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.HashSet;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/**
 * Implements {@code belay demo}, which shows three scenarios in a temporary local cluster ({@link
 * Lab}): a VM restarts after a power cut, a lockstep VM survives power cuts, and a VM survives a
 * disk failure.
 */
@Command(
        name = "demo",
        description = {
            "Demonstrate failover with real VMs in a temporary cluster on this machine.",
            "Shows a VM restarting after a power cut, and a lockstep VM surviving one and a pulled cable.",
            "Takes about two minutes and cleans up afterward. Requires root."
        })
public final class Demo implements Callable<Integer> {
    private static final String VM = "demo";

    /**
     * The demo powers off one server three times in a minute, and by default Belay would quarantine
     * such an unreliable server.
     */
    private static final String NO_QUARANTINE_SETTING = "belay.calm.cool-down = 1s";

    private static final Duration GUEST_TIMEOUT = Duration.ofSeconds(90);
    private static final Duration OBSERVATION_TIME = Duration.ofSeconds(2);
    private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(5);
    private static final int LOG_TAIL_LINES = 8;
    private static final int MAX_LINE_LENGTH = 300;
    private static final int RECORD_COUNT = 20;
    private static final long POLL_MILLIS = 10;
    private static final DateTimeFormatter TIME_FORMAT =
            DateTimeFormatter.ofPattern("HH:mm:ss.SSS");

    @Option(names = "--keep", description = "Leave the lab running afterward.")
    private boolean keepLab;

    @Option(
            names = {"--name", "--lab"},
            paramLabel = "LAB",
            defaultValue = "demo",
            description = "Lab name (default: ${DEFAULT-VALUE}).")
    private String labName = "demo";

    @Mixin private AccelOption accel = new AccelOption();

    private final PrintStream out = System.out;
    private final AtomicBoolean skipCleanup = new AtomicBoolean();

    @Override
    public Integer call() {
        var settings = accel.configLine(this::print) + NO_QUARANTINE_SETTING;
        print(
                "Belay demo: VM failover in a lab cluster of two servers and a witness on this machine.");
        print("Each node runs in its own network namespace. The VMs are real QEMU guests.");
        print("Quarantine of repeatedly failing servers is disabled for this demo.");
        BackgroundLoad.warningIfHigh(Set.of(ProcessHandle.current().pid()))
                .ifPresent(loadWarning -> {
                    print(loadWarning);
                    print(
                            "The demo will be slower and may fail. For best results, run it on an idle machine.");
                });
        skipCleanup.set(keepLab);
        Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(this::cleanUp));
        try {
            var options =
                    LabOptions.of(labName, 2, 1)
                            .withSettings(settings)
                            .withLinks(2)
                            .withKeepFailedLab(keepLab)
                            .withProgress(this::print);
            runScenarios(Lab.up(keepLab ? options : options.boundToThisProcess()));
        } catch (LabException e) {
            printDiagnostics();
            throw e;
        } finally {
            cleanUp();
            printHintsIfLabKept();
        }
        return 0;
    }

    /**
     * Removes the lab unless {@code --keep} was given. Runs at most once, because the shutdown hook
     * also calls it.
     */
    private void cleanUp() {
        if (skipCleanup.compareAndSet(false, true)) {
            ownedLab()
                    .ifPresent(lab -> {
                        lab.down();
                        print(
                                "Removed the lab and all its processes, namespaces, bridges and files.");
                    });
        }
    }

    private void printHintsIfLabKept() {
        if (keepLab && ownedLab().isPresent()) {
            print("The lab is still up. Inspect:  belay lab status --name " + labName);
            print("                               belay vm show " + VM + " --lab " + labName);
            print("To remove it:                  belay lab down --name " + labName);
        }
    }

    /** Prints the end of each node's log, because the logs are deleted with the lab. */
    private void printDiagnostics() {
        var lab = ownedLab();
        if (lab.isEmpty()) {
            return;
        }
        BackgroundLoad.warningIfHigh(ownPids(lab.get()))
                .ifPresent(loadWarning -> {
                    print("The demo failed, possibly because of high CPU load. " + loadWarning);
                    print("Try again when the machine is idle.");
                });
        for (var node : lab.get().nodes()) {
            print("Last log lines from " + node + ":");
            lab.get()
                    .lastLogLines(node, LOG_TAIL_LINES)
                    .forEach(line -> print("    " + truncate(line)));
        }
    }

    private static Set<Long> ownPids(Lab lab) {
        var pids = new HashSet<>(Set.of(ProcessHandle.current().pid()));
        lab.nodes().stream().flatMap(node -> lab.processIds(node).stream()).forEach(pids::add);
        return pids;
    }

    private static String truncate(String line) {
        return line.length() <= MAX_LINE_LENGTH ? line : line.substring(0, MAX_LINE_LENGTH) + "…";
    }

    /**
     * Returns the lab only if this process started it. Another user's lab may have the same name.
     */
    private Optional<Lab> ownedLab() {
        return Lab.ownedByThisProcess(labName, LabStore.defaultHome());
    }

    private void runScenarios(Lab lab) {
        print("All nodes are ready: " + String.join(", ", lab.nodes()) + ".");
        print(
                "Part 1: automatic restart. Creating VM '"
                        + VM
                        + "' with a mirrored disk at protection level 'restart'.");
        var guest =
                lab.createVm(
                        TestVm.of(VM)
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withBootTimeout(GUEST_TIMEOUT));
        try (var client = new EchoClient(guest.address())) {
            client.start();
            await("a reply from the guest", GUEST_TIMEOUT, () -> client.stats().replyCount() > 0);
            print(
                    "A test client is sending a request to the VM at "
                            + guest.address()
                            + " every 50 ms.");
            var originalQemu = requireSingleQemu(lab);
            print(
                    "The VM is running on "
                            + originalQemu.node()
                            + " (QEMU PID "
                            + originalQemu.pid()
                            + ").");
            await("the disk to be mirrored", GUEST_TIMEOUT, () -> mirrorServer(lab).isPresent());
            print(
                    mirrorServer(lab).orElse("")
                            + " holds a synchronous mirror of the VM's disk. There is no shared storage.");
            var records = new GuestRecords(guest.address());
            print(
                    "The guest has written "
                            + records.append(RECORD_COUNT)
                            + " test records to its disk.");
            Shell.sleep(OBSERVATION_TIME.toMillis());
            var statsBeforeCut = client.stats();
            print(
                    statsBeforeCut.replyCount()
                            + " replies received so far. Cutting power to "
                            + originalQemu.node()
                            + ".");
            cutPowerAndReportFailover(lab, client, originalQemu);
            print(
                    "Test records on disk after the failover: "
                            + records.count()
                            + " of "
                            + RECORD_COUNT
                            + ".");
            print("Powering " + originalQemu.node() + " back on.");
            lab.start(originalQemu.node());
        }
        lab.awaitReady(GUEST_TIMEOUT);
        lab.delete("/api/v1/vms/" + VM + "?force=true");
        var twin = new LockstepDemo(lab, this::print).run();
        new CableDemo(lab, this::print).run(twin);
        if (lab.hasDedicatedDisks()) {
            new DiskFailureDemo(lab, this::print).run();
        }
    }

    private static Optional<String> mirrorServer(Lab lab) {
        return lab.get("/api/v1/vms/" + VM)
                .filter(vm -> vm.path("state").asString("").equals("Running"))
                .map(vm -> vm.path("secondary"))
                .filter(JsonNode::isString)
                .map(item -> item.asString(""));
    }

    private void cutPowerAndReportFailover(Lab lab, EchoClient client, Lab.Qemu originalQemu) {
        var repliesBeforeCut = client.stats().replyCount();
        var powerCutAt = lab.cutPower(originalQemu.node());
        client.markFault(powerCutAt);
        print(
                "Server "
                        + originalQemu.node()
                        + " lost power at "
                        + formatTime(powerCutAt)
                        + ": its links are down and all its processes were killed.");
        await("the VM to restart", GUEST_TIMEOUT, () -> !lab.qemuProcesses(VM).isEmpty());
        var newQemu = requireSingleQemu(lab);
        var launchedAt = newQemu.startedAt();
        print(
                "The VM restarted on "
                        + newQemu.node()
                        + " (QEMU PID "
                        + newQemu.pid()
                        + "). The guest is booting.");
        await("a reply", GUEST_TIMEOUT, () -> client.stats().firstReplyAfterFault().isPresent());
        var stats = client.stats();
        var firstReplyAt = stats.firstReplyAfterFault().orElseThrow();
        print("The guest is responding again, now on " + newQemu.node() + ".");
        Shell.sleep(OBSERVATION_TIME.toMillis());
        stats = client.stats();
        printTimeline(lab, powerCutAt);
        print(
                "Time from power cut until the new QEMU process was launched: "
                        + formatSeconds(powerCutAt, launchedAt));

        print(
                "Replies: "
                        + repliesBeforeCut
                        + " before the power cut, "
                        + (stats.replyCount() - repliesBeforeCut)
                        + " after"
                        + (stats.wrongReplyCount() == 0
                                ? ", all correct."
                                : "; INCORRECT: " + stats.wrongReplyCount()));
        stats.lastReplyBeforeFault()
                .ifPresent(lastReplyAt ->
                        print(
                                "Downtime seen by the client: "
                                        + formatSeconds(lastReplyAt, firstReplyAt)));
    }

    private static Lab.Qemu requireSingleQemu(Lab lab) {
        var qemus = lab.qemuProcesses(VM);
        if (qemus.isEmpty()) {
            throw new LabException("VM " + VM + " is not running on any server");
        }
        if (qemus.size() > 1) {
            throw new LabException(
                    "VM "
                            + VM
                            + " is running simultaneously on "
                            + String.join(", ", qemus.stream().map(Lab.Qemu::node).toList())
                            + "; this is a split brain and must never happen");
        }
        return qemus.getFirst();
    }

    private void printTimeline(Lab lab, Instant powerCutAt) {
        var report = awaitFailoverReport(lab);
        if (report.isEmpty()) {
            print("(No failover report is available.)");
            return;
        }
        var failover = report.get();
        print(
                "Failover from %s to %s (cause: %s), timed from the power cut:"
                        .formatted(
                                failover.path("from").asString(""),
                                failover.path("to").asString(""),
                                failover.path("cause").asString("")));
        printRow("ELAPSED", "NODE", "STEP", "DURATION");
        for (var step : failover.path("steps")) {
            var at = parseInstant(step.path("at"));
            var elapsed =
                    at.map(time -> "+" + Duration.between(powerCutAt, time).toMillis() + " ms")
                            .orElse("(+" + step.path("afterMs").asString("") + " ms)");
            var duration = step.path("tookMs");
            printRow(
                    elapsed,
                    step.path("where").asString(""),
                    step.path("what").asString(""),
                    duration.isNumber() ? duration.asString("") + " ms" : "");
        }
    }

    private void printRow(String elapsed, String node, String step, String duration) {
        print(
                String.format(Locale.ROOT, "  %14s  %-10s %-56s %9s", elapsed, node, step, duration)
                        .stripTrailing());
    }

    /**
     * Polls for the VM's latest failover report, because the guest may respond before the report is
     * available.
     */
    private static Optional<JsonNode> awaitFailoverReport(Lab lab) {
        var deadline = TimeMark.after(REPORT_TIMEOUT);
        do {
            var response = lab.get("/api/v1/vms/" + VM + "/failovers");
            if (response.isPresent() && response.get().isArray() && !response.get().isEmpty()) {
                return Optional.of(response.get().get(response.get().size() - 1));
            }
            Shell.sleep(200);
        } while (!deadline.hasPassed());
        return Optional.empty();
    }

    /** Parses an ISO 8601 time or epoch milliseconds. */
    static Optional<Instant> parseInstant(JsonNode value) {
        if (value.isNumber()) {
            return Optional.of(Instant.ofEpochMilli(value.asLong(0)));
        }
        try {
            return Optional.of(Instant.parse(value.asString("")));
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }

    private static void await(String description, Duration timeout, BooleanSupplier condition) {
        await(description, timeout, POLL_MILLIS, condition);
    }

    static void await(
            String description, Duration timeout, long pollMillis, BooleanSupplier condition) {
        var deadline = TimeMark.after(timeout);
        while (!condition.getAsBoolean()) {
            if (deadline.hasPassed()) {
                throw new LabException(
                        "timed out waiting for "
                                + description
                                + " after "
                                + timeout.toSeconds()
                                + " s");
            }
            Shell.sleep(pollMillis);
        }
    }

    private static String formatSeconds(Instant from, Instant to) {
        return String.format(Locale.ROOT, "%.2f s", Duration.between(from, to).toMillis() / 1000.0);
    }

    private static String formatTime(Instant at) {
        return TIME_FORMAT.format(at.atZone(ZoneId.systemDefault()));
    }

    private synchronized void print(String text) {
        out.println(TIME_FORMAT.format(LocalTime.now()) + "  " + text);
        out.flush();
    }
}
