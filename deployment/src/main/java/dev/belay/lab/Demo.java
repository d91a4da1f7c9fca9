package dev.belay.lab;

import com.fasterxml.jackson.databind.JsonNode;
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
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * {@code belay demo}: a server dies with a VM on it, and the VM comes back on the other one. Then
 * one dies with a VM that runs on two servers, and nobody notices. All this is told line by line,
 * on a terminal as in a log.
 */
@Command(
        name = "demo",
        description = {
            "Demonstrate failover with real VMs in a temporary cluster on this machine.",
            "Shows a VM restarting after a power cut, and a lockstep VM surviving one.",
            "Takes about two minutes and cleans up afterward. Requires root."
        })
public final class Demo implements Callable<Integer> {
    private static final String VM = "demo";

    /** The demo cuts the same server's power three times within a minute, and goes on using it. */
    private static final String NO_QUARANTINE = "belay.calm.cool-down = 1s";

    private static final Duration GUEST_PATIENCE = Duration.ofSeconds(90);
    private static final Duration LOOK_AROUND = Duration.ofSeconds(2);
    private static final Duration REPORT_PATIENCE = Duration.ofSeconds(5);
    private static final int LOG_LINES = 8;
    private static final int LINE_LENGTH = 300;
    private static final int LINES = 20;
    private static final long LOOK_MILLIS = 10;
    private static final DateTimeFormatter CLOCK = DateTimeFormatter.ofPattern("HH:mm:ss.SSS");

    @Option(names = "--keep", description = "Leave the lab running afterward.")
    private boolean keep;

    @Option(
            names = {"--name", "--lab"},
            paramLabel = "LAB",
            defaultValue = "demo",
            description = "Lab name (default: ${DEFAULT-VALUE}).")
    private String name = "demo";

    @Mixin private AccelOption accel = new AccelOption();

    private final PrintStream out = System.out;
    private final AtomicBoolean finished = new AtomicBoolean();

    @Override
    public Integer call() {
        var settings = accel.setting(this::say) + NO_QUARANTINE;
        say(
                "Belay demo: VM failover in a lab cluster of two servers and a witness on this machine.");
        say("Each node runs in its own network namespace. The VMs are real QEMU guests.");
        say("Quarantine of repeatedly failing servers is disabled for this demo.");
        OtherWork.much(Set.of(ProcessHandle.current().pid()))
                .ifPresent(busy -> {
                    say(busy);
                    say(
                            "The demo will be slower and may fail. For best results, run it on an idle machine.");
                });
        finished.set(keep);
        Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(this::tidyUp));
        try {
            var options =
                    LabOptions.of(name, 2, 1)
                            .withSettings(settings)
                            .withKeepFailed(keep)
                            .withProgress(this::say);
            show(Lab.up(keep ? options : options.boundToThisProcess()));
        } catch (LabException e) {
            lastWords();
            throw e;
        } finally {
            tidyUp();
            howToGoOn();
        }
        return 0;
    }

    /** Removes the lab once, whether the demo succeeds, fails or is ended with Ctrl-C. */
    private void tidyUp() {
        if (finished.compareAndSet(false, true)) {
            mine().ifPresent(lab -> {
                lab.down();
                say("Removed the lab and all its processes, namespaces, bridges and files.");
            });
        }
    }

    private void howToGoOn() {
        if (keep && mine().isPresent()) {
            say("The lab is still up. Inspect:  belay lab status --name " + name);
            say("                               belay vm show " + VM + " --lab " + name);
            say("To remove it:                  belay lab down --name " + name);
        }
    }

    /** Prints the end of each node's log, as the logs go with the lab. */
    private void lastWords() {
        var lab = mine();
        if (lab.isEmpty()) {
            return;
        }
        OtherWork.much(own(lab.get()))
                .ifPresent(busy -> {
                    say("The demo failed, possibly because of high CPU load. " + busy);
                    say("Try again when the machine is idle.");
                });
        for (var node : lab.get().nodes()) {
            say("Last log lines from " + node + ":");
            lab.get().lastLogLines(node, LOG_LINES).forEach(line -> say("    " + shortened(line)));
        }
    }

    private static Set<Long> own(Lab lab) {
        var own = new HashSet<>(Set.of(ProcessHandle.current().pid()));
        lab.nodes().stream().flatMap(node -> lab.processIds(node).stream()).forEach(own::add);
        return own;
    }

    private static String shortened(String line) {
        return line.length() <= LINE_LENGTH ? line : line.substring(0, LINE_LENGTH) + "…";
    }

    /**
     * The demo's own lab. One of the same name may be somebody else's, who is not to be disturbed.
     */
    private Optional<Lab> mine() {
        return Lab.ownedByThisProcess(name, LabStore.defaultHome());
    }

    private void show(Lab lab) {
        say("All nodes are ready: " + String.join(", ", lab.nodes()) + ".");
        say(
                "Part 1: automatic restart. Creating VM '"
                        + VM
                        + "' with a mirrored disk at protection level 'restart'.");
        var guest = lab.vm(TestVm.of(VM).withDisk(TestVm.Disk.MIRRORED).withAwait(GUEST_PATIENCE));
        try (var client = new EchoClient(guest.address())) {
            client.start();
            await("a reply from the guest", GUEST_PATIENCE, () -> client.seen().replies() > 0);
            say(
                    "A test client is sending a request to the VM at "
                            + guest.address()
                            + " every 50 ms.");
            var first = running(lab);
            say("The VM is running on " + first.node() + " (QEMU PID " + first.pid() + ").");
            await("the disk to be mirrored", GUEST_PATIENCE, () -> copy(lab).isPresent());
            say(
                    copy(lab).orElse("")
                            + " holds a synchronous mirror of the VM's disk. There is no shared storage.");
            var lines = new GuestLines(guest.address());
            say("The guest has written " + lines.append(LINES) + " test records to its disk.");
            Shell.pause(LOOK_AROUND.toMillis());
            var before = client.seen();
            say(
                    before.replies()
                            + " replies received so far. Cutting power to "
                            + first.node()
                            + ".");
            failOver(lab, client, first);
            say("Test records on disk after the failover: " + lines.count() + " of " + LINES + ".");
            say("Powering " + first.node() + " back on.");
            lab.start(first.node());
        }
        lab.awaitReady(GUEST_PATIENCE);
        lab.delete("/api/v1/vms/" + VM + "?force=true");
        new DemoLockstep(lab, this::say).show();
        if (lab.hasDisks()) {
            new DemoComponent(lab, this::say).show();
        }
    }

    private static Optional<String> copy(Lab lab) {
        return lab.get("/api/v1/vms/" + VM)
                .filter(vm -> vm.path("state").asText().equals("Running"))
                .map(vm -> vm.path("secondary"))
                .filter(JsonNode::isTextual)
                .map(JsonNode::asText);
    }

    private void failOver(Lab lab, EchoClient client, Lab.Qemu first) {
        var before = client.seen().replies();
        var killedAt = lab.kill(first.node());
        client.mark(killedAt);
        say(
                "Server "
                        + first.node()
                        + " lost power at "
                        + clock(killedAt)
                        + ": its links are down and all its processes were killed.");
        await("the VM to restart", GUEST_PATIENCE, () -> !lab.qemus(VM).isEmpty());
        var second = running(lab);
        var started = second.started();
        say(
                "The VM restarted on "
                        + second.node()
                        + " (QEMU PID "
                        + second.pid()
                        + "). The guest is booting.");
        await("a reply", GUEST_PATIENCE, () -> client.seen().firstAfterMark().isPresent());
        var after = client.seen();
        var reply = after.firstAfterMark().orElseThrow();
        say("The guest is responding again, now on " + second.node() + ".");
        Shell.pause(LOOK_AROUND.toMillis());
        after = client.seen();
        timeline(lab, killedAt);
        say(
                "Time from power cut until the new QEMU process was launched: "
                        + seconds(killedAt, started));

        say(
                "Replies: "
                        + before
                        + " before the power cut, "
                        + (after.replies() - before)
                        + " after"
                        + (after.wrong() == 0
                                ? ", all correct."
                                : "; INCORRECT: " + after.wrong()));
        after.lastBeforeSilence()
                .ifPresent(last -> say("Downtime seen by the client: " + seconds(last, reply)));
    }

    private static Lab.Qemu running(Lab lab) {
        var found = lab.qemus(VM);
        if (found.isEmpty()) {
            throw new LabException("VM " + VM + " is not running on any server");
        }
        if (found.size() > 1) {
            throw new LabException(
                    "VM "
                            + VM
                            + " is running simultaneously on "
                            + String.join(", ", found.stream().map(Lab.Qemu::node).toList())
                            + "; this is a split brain and must never happen");
        }
        return found.getFirst();
    }

    // --- the failover as Belay itself reports it ---

    private void timeline(Lab lab, Instant killedAt) {
        var report = report(lab);
        if (report.isEmpty()) {
            say("(No failover report is available.)");
            return;
        }
        var last = report.get();
        say(
                "Failover from %s to %s (cause: %s), timed from the power cut:"
                        .formatted(
                                last.path("from").asText(),
                                last.path("to").asText(),
                                last.path("cause").asText()));
        line("ELAPSED", "NODE", "STEP", "DURATION");
        for (var step : last.path("steps")) {
            var at = instant(step.path("at"));
            var after =
                    at.map(time -> "+" + Duration.between(killedAt, time).toMillis() + " ms")
                            .orElse("(+" + step.path("afterMs").asText() + " ms)");
            var took = step.path("tookMs");
            line(
                    after,
                    step.path("where").asText(),
                    step.path("what").asText(),
                    took.isNumber() ? took.asText() + " ms" : "");
        }
    }

    private void line(String after, String where, String what, String took) {
        say(
                String.format(Locale.ROOT, "  %14s  %-10s %-56s %9s", after, where, what, took)
                        .stripTrailing());
    }

    /** The newest failover. Its report may be written a moment after the guest is back. */
    private static Optional<JsonNode> report(Lab lab) {
        var deadline = TimeMark.after(REPORT_PATIENCE);
        do {
            var answer = lab.get("/api/v1/vms/" + VM + "/failovers");
            if (answer.isPresent() && answer.get().isArray() && !answer.get().isEmpty()) {
                return Optional.of(answer.get().get(answer.get().size() - 1));
            }
            Shell.pause(200);
        } while (!deadline.hasPassed());
        return Optional.empty();
    }

    /** A time in ISO 8601 or in milliseconds. */
    static Optional<Instant> instant(JsonNode value) {
        if (value.isNumber()) {
            return Optional.of(Instant.ofEpochMilli(value.asLong()));
        }
        try {
            return Optional.of(Instant.parse(value.asText()));
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }

    // --- small things ---

    private static void await(
            String what, Duration patience, java.util.function.BooleanSupplier done) {
        await(what, patience, LOOK_MILLIS, done);
    }

    static void await(
            String what,
            Duration patience,
            long lookMillis,
            java.util.function.BooleanSupplier done) {
        var deadline = TimeMark.after(patience);
        while (!done.getAsBoolean()) {
            if (deadline.hasPassed()) {
                throw new LabException(
                        "timed out waiting for " + what + " after " + patience.toSeconds() + " s");
            }
            Shell.pause(lookMillis);
        }
    }

    private static String seconds(Instant from, Instant to) {
        return String.format(Locale.ROOT, "%.2f s", Duration.between(from, to).toMillis() / 1000.0);
    }

    private static String clock(Instant at) {
        return CLOCK.format(at.atZone(ZoneId.systemDefault()));
    }

    private synchronized void say(String text) {
        out.println(CLOCK.format(LocalTime.now()) + "  " + text);
        out.flush();
    }
}
