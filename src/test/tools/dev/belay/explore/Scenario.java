package dev.belay.explore;

import dev.belay.decision.Component.Health;
import dev.belay.explore.Step.Verb;
import dev.belay.model.spec.ProtectionLevel;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Runs a scripted scenario on a simulated cluster and produces a log. Each line of the script is a
 * command; see {@code docs/developer/explorer.md}. The script injects faults and requests, and
 * {@link FairScheduler} takes all other steps. In the log, a "law" is an invariant, and a "mute"
 * replica is invisible to clients.
 */
public final class Scenario {
    private final List<String> log = new ArrayList<>();
    private final Set<String> heldMessageKinds = new HashSet<>();
    private final Set<String> unmatchedHolds = new TreeSet<>();
    private final Set<String> slowDiskServers = new HashSet<>();
    private final Map<String, Integer> nextStartOutcomes = new HashMap<>();
    private final World world;
    private final Stepper stepper;
    private final FairScheduler scheduler;

    private Scenario(WorldConfig config, FairScheduler.FenceAgentBehavior fenceAgent) {
        world = new World(config, false);
        stepper = new Stepper(world);
        scheduler = new FairScheduler(world, stepper);
        scheduler.fenceAgentBehavior = fenceAgent;
        scheduler.hangGraceFactor = FairScheduler.RESTART_GRACE_FACTOR;
        scheduler.stepFilter = this::allowsStep;
    }

    /**
     * Runs the script and returns its log.
     *
     * @throws IllegalArgumentException if a command is unknown
     */
    public static String run(String script) {
        int serverCount = 2;
        int vmCount = 1;
        boolean sharedDisks = false;
        boolean mirrored = false;
        boolean localDisks = false;
        boolean damage = false;
        boolean conversions = false;
        var level = ProtectionLevel.RESTART;
        var fenceAgent = "none";
        var disabledRules = new ArrayList<Rule>();
        var commands = new ArrayList<String>();
        for (var line : script.lines().map(String::strip).toList()) {
            var tokens = line.split("\\s+");
            switch (tokens[0]) {
                case "", "#" -> {}
                case "servers" -> serverCount = Integer.parseInt(tokens[1]);
                case "vms" -> vmCount = Integer.parseInt(tokens[1]);
                case "shared" -> sharedDisks = true;
                case "local" -> localDisks = true;
                case "mirrored" -> mirrored = true;
                case "damage" -> damage = true;
                case "conversions" -> conversions = true;
                case "level" -> level = ProtectionLevel.valueOf(toConstantName(tokens[1]));
                case "agent" -> fenceAgent = tokens[1];
                case "off" -> disabledRules.add(Rule.parse(tokens[1]));
                default -> commands.add(line);
            }
        }
        boolean hasNoFenceAgent = fenceAgent.equals("none");
        var config =
                WorldConfig.of(serverCount, vmCount, level, WorldConfig.toRuleSet(disabledRules))
                        .withFenceAgentsAndSharedDisks(!hasNoFenceAgent, sharedDisks)
                        .withMirrors(mirrored)
                        .withLocalDisks(localDisks)
                        .withDamage(damage)
                        .withConversions(conversions)
                        .withMaintenance(
                                commands.stream()
                                        .anyMatch(command ->
                                                command.matches("(maintain|memory-is) .*")))
                        .withOperatorChanges(
                                commands.stream()
                                        .anyMatch(command -> command.startsWith("lease-is ")));
        var scenario =
                new Scenario(
                        config,
                        hasNoFenceAgent
                                ? FairScheduler.FenceAgentBehavior.HANGS
                                : FairScheduler.FenceAgentBehavior.valueOf(
                                        toConstantName(fenceAgent)));
        return scenario.runScript(commands);
    }

    private static String toConstantName(String token) {
        return token.toUpperCase(Locale.ROOT).replace('-', '_');
    }

    private String runScript(List<String> commands) {
        world.traceLog = line -> log.add("%4d   %s".formatted(world.now, line));
        try {
            for (var command : commands) {
                log.add("%4d > %s".formatted(world.now, command));
                execute(command.split("\\s+"));
            }
            if (!unmatchedHolds.isEmpty()) {
                log.add("MISSED ITS CASE: nothing was held of " + unmatchedHolds);
            }
            log.add("all invariants held");
        } catch (InvariantViolationException e) {
            log.add("BROKEN: " + e.getMessage());
        }
        for (int vm = 0; vm < world.config.vms().size(); vm++) {
            log.add(summarizeVm(vm));
        }
        return String.join("\n", log) + "\n";
    }

    private String summarizeVm(int vm) {
        var name = world.config.vms().get(vm);
        var replicas = new ArrayList<String>();
        for (var server : world.servers) {
            for (var qemu : server.hypervisor.qemus) {
                if (qemu.replicaId().vm().equals(name)) {
                    boolean isVisible = server.hypervisor.isVisibleToClients(world, qemu);
                    replicas.add(
                            "%s on %s%s"
                                    .formatted(
                                            qemu.replicaId().epoch(),
                                            server.name(),
                                            isVisible ? "" : ", mute"));
                }
            }
        }
        return "%s: %s; copies: %s"
                .formatted(
                        name,
                        TraceFormat.describeState(world.journal.vmState(vm)),
                        replicas.isEmpty() ? "none" : String.join("; ", replicas));
    }

    /**
     * Runs one command. Node 0 is not a server, so a server's index is its node index minus 1. In
     * command names, "leash" means the watchdog and "arbiter" means an entity instance.
     */
    private void execute(String[] tokens) {
        var target = tokens.length > 1 ? tokens[1] : "";
        var argument = tokens.length > 2 ? tokens[2] : "";
        switch (tokens[0]) {
            case "begin" -> withoutTracing(scheduler::startNodesAndVms);
            case "begin-told" -> scheduler.startNodesAndVms();
            case "slow-disk" -> slowDiskServers.add(target);
            case "run" -> runRounds(Integer.parseInt(target));
            case "hold" -> {
                heldMessageKinds.add(target);
                unmatchedHolds.add(target);
            }
            case "expect" ->
                    requireInLog(String.join(" ", List.of(tokens).subList(1, tokens.length)));
            case "deliver" -> scheduler.drainMessagesAndWork();
            case "free" -> heldMessageKinds.remove(target);
            case "lose" -> dropMessages(target);
            case "agent-does" ->
                    scheduler.fenceAgentBehavior =
                            FairScheduler.FenceAgentBehavior.valueOf(toConstantName(target));
            case "detection-timeout" -> scheduler.detectionTicks = Integer.parseInt(target);
            case "hang-grace" -> scheduler.hangGraceFactor = Integer.parseInt(target);
            case "next-start" -> nextStartOutcomes.put(target, argument.equals("left") ? 2 : 1);
            case "request" ->
                    takeStep(
                            Verb.REQUEST,
                            vmIndex(target),
                            VmRequestKind.valueOf(toConstantName(argument)).ordinal());
            case "cut" ->
                    takeStep(
                            Verb.DISCONNECT,
                            nodeIndex(target),
                            List.of("out", "in", "both").indexOf(argument) + 1);
            case "cut-wire", "mend-wire" ->
                    takeStep(Verb.parse(tokens[0]), nodeIndex(target) - 1, nodeIndex(argument) - 1);
            case "slow", "fast" ->
                    takeStep(
                            Verb.DRIFT_CLOCK, nodeIndex(target), tokens[0].equals("slow") ? -1 : 1);
            case "second-arbiter" ->
                    takeStep(Verb.RECOVER, entityIndex(target), nodeIndex(argument));
            case "stop-entity" -> takeStep(Verb.STOP, entityIndex(target), 0);
            case "crash", "start", "freeze", "thaw", "mend" ->
                    takeStep(Verb.parse(tokens[0]), nodeIndex(target));
            case "island" ->
                    takeStep(Verb.PARTITION, nodeIndex(target), argument.equals("reached") ? 1 : 0);
            case "maintain" ->
                    takeStep(
                            Verb.ENTER_MAINTENANCE,
                            nodeIndex(target) - 1,
                            argument.equals("restarting") ? 1 : 0);
            case "memory-is" ->
                    takeStep(
                            Verb.REPORT_MEMORY_HEALTH,
                            nodeIndex(target) - 1,
                            Health.valueOf(toConstantName(argument)).ordinal());
            case "lease-is" ->
                    takeStep(
                            Verb.SET_LEASE_DURATION,
                            nodeIndex(target) - 1,
                            argument.equals("longer") ? 1 : 0);
            case "truncate", "delete-copy", "edit", "back-up", "roll-back-server", "copy-on" ->
                    takeStep(Verb.parse(tokens[0]), nodeIndex(argument) - 1, vmIndex(target));
            case "roll-back" ->
                    takeStep(
                            Verb.ROLL_BACK_COPY,
                            nodeIndex(argument) - 1,
                            vmIndex(target),
                            tokens.length > 3
                                    ? CopyFaults.Restore.valueOf(toConstantName(tokens[3]))
                                            .ordinal()
                                    : 0);
            case "disarm", "arm" -> takeStep(Verb.parse(tokens[0]));
            case "power-off",
                    "power-on",
                    "suspend",
                    "resume",
                    "miss",
                    "leave",
                    "release",
                    "confirm-off",
                    "activate" ->
                    takeStep(Verb.parse(tokens[0]), nodeIndex(target) - 1);
            case "stop-qemu",
                    "continue-qemu",
                    "kill-qemu",
                    "stop-leash",
                    "continue-leash",
                    "kill-leash",
                    "panic",
                    "disk-fails",
                    "powers-off" ->
                    applyToReplica(Verb.parse(tokens[0]), target, argument);
            default ->
                    throw new IllegalArgumentException(
                            "Unknown command '" + String.join(" ", tokens) + "'");
        }
    }

    private void runRounds(int count) {
        for (int i = 0; i < count; i++) {
            scheduler.runRound();
        }
    }

    /** Hides cluster startup from the log, because it is the same in all scenarios. */
    private void withoutTracing(Runnable action) {
        var tracer = world.traceLog;
        world.traceLog = null;
        action.run();
        world.traceLog = tracer;
    }

    private void takeStep(Verb verb, int... args) {
        if (!stepper.take(Step.of(verb, args))) {
            log.add("%4d   (that cannot be now)".formatted(world.now));
        }
    }

    private boolean holds(String kind) {
        boolean isHeld = heldMessageKinds.contains(kind);
        if (isHeld) {
            unmatchedHolds.remove(kind);
        }
        return isHeld;
    }

    /** Looks at what happened since the last command that was no expectation or wait. */
    private void requireInLog(String text) {
        boolean hasHappened =
                log.reversed().stream()
                        .takeWhile(line -> !line.matches(" *[0-9]+ > (?!expect |run ).*"))
                        .anyMatch(line -> !line.matches(" *[0-9]+ > .*") && line.contains(text));
        if (!hasHappened) {
            log.add("MISSED ITS CASE: the log lacks this");
        }
    }

    private void dropMessages(String kind) {
        if (world.messagesInFlight.stream()
                .noneMatch(envelope -> messageKind(envelope.message()).equals(kind))) {
            log.add("MISSED ITS CASE: there is no such message");
        }
        for (var envelope : List.copyOf(world.messagesInFlight)) {
            if (messageKind(envelope.message()).equals(kind)) {
                takeStep(Verb.DROP_MESSAGE, envelope.id());
            }
        }
    }

    private void applyToReplica(Verb verb, String vm, String serverName) {
        var name = world.config.vms().get(vmIndex(vm));
        for (var server : world.servers) {
            for (int i = 0; i < server.hypervisor.qemus.size(); i++) {
                boolean matchesServer = serverName.isEmpty() || server.name().equals(serverName);
                if (matchesServer && server.hypervisor.qemus.get(i).replicaId().vm().equals(name)) {
                    takeStep(verb, server.index, i);
                    return;
                }
            }
        }
        log.add("%4d   (no such replica)".formatted(world.now));
    }

    /**
     * Filters the scheduler's steps. For {@code DELIVER}, argument {@code a} is the message ID. For
     * {@code COMPLETE_OPERATION}, {@code a} is the server's index and {@code b} is the index of its
     * pending work.
     */
    private boolean allowsStep(Step step) {
        if (step.verb() == Verb.REFRESH_VIEW) {
            return !holds("View");
        }
        if (step.verb() == Verb.DELIVER) {
            var envelope = world.findEnvelope(step.a());
            return envelope == null || !holds(messageKind(envelope.message()));
        }
        if (step.verb() == Verb.REPORT_REACHABLE) {
            return !holds("Responded");
        }
        if (step.verb() == Verb.COMPLETE_OPERATION) {
            var server = world.servers[step.a()];
            if (slowDiskServers.contains(server.name()) && isMergingOverlays(server, step.b())) {
                return false;
            }
            if (server.pendingWork.get(step.b()).isCopying() && holds("Copy")) {
                return false;
            }
            var outcome = nextStartOutcomes.get(server.name());
            if (outcome != null && server.pendingWork.get(step.b()) instanceof PendingWork.Launch) {
                nextStartOutcomes.remove(server.name());
                takeStep(Verb.COMPLETE_OPERATION, step.a(), step.b(), outcome);
                return false;
            }
        }
        return true;
    }

    private static boolean isMergingOverlays(ServerModel server, int workIndex) {
        return server.pendingWork.get(workIndex) instanceof PendingWork.GoSolo goSolo
                && server.hypervisor.find(goSolo.replicaId()) instanceof QemuModel qemu
                && qemu.role() instanceof QemuRole.TakingOver;
    }

    private static String messageKind(Message message) {
        return switch (message) {
            case Message.ToVm(_, var input) -> input.getClass().getSimpleName();
            case Message.ToServer(_, var input) -> input.getClass().getSimpleName();
            case Message.CommandToNode(_, var command) -> command.getClass().getSimpleName();
            case Message.ToNode(_, var input) -> input.getClass().getSimpleName();
            case Message.Admission _ -> "Admitted";
            case Message.LeaseReply _ -> "LeaseReply";
            case Message.LateAppend _ -> "Append";
        };
    }

    private int nodeIndex(String name) {
        for (int node = 0; node < world.jvmStates.length; node++) {
            if (world.nodeName(node).equals(name)) {
                return node;
            }
        }
        throw new IllegalArgumentException("Unknown node '" + name + "'");
    }

    private int vmIndex(String name) {
        for (int vm = 0; vm < world.config.vms().size(); vm++) {
            if (world.config.vms().get(vm).value().equals(name)) {
                return vm;
            }
        }
        throw new IllegalArgumentException("Unknown VM '" + name + "'");
    }

    private int entityIndex(String name) {
        return name.startsWith("server-")
                ? world.config.vms().size() + nodeIndex(name.substring("server-".length())) - 1
                : vmIndex(name);
    }
}
