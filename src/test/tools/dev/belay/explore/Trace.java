package dev.belay.explore;

import dev.belay.decision.Component.Health;
import dev.belay.model.spec.ProtectionLevel;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/**
 * A replayable simulation run. Its text form is a configuration header followed by the steps, all
 * separated by semicolons or newlines. A step is a {@link Step.Verb} with up to three numeric
 * arguments: a, b and c. Node 0 is the witness, so server {@code i} is node {@code i + 1}.
 *
 * @param checksLiveness whether every VM must be in its desired state after the last step
 */
record Trace(WorldConfig config, boolean wallClockJumps, boolean checksLiveness, List<Step> steps) {
    private static final String HEADER_KEYWORD = "world";

    /** Message fragments, each of which identifies one invariant. */
    private static final List<String> VIOLATION_KINDS =
            List.of(
                    "two active copies",
                    "two writers",
                    "needs no lease",
                    "without a proof",
                    "replay mismatch",
                    "an epoch decreased",
                    "vanished at once",
                    "without an acknowledged write",
                    "no disk copy",
                    "sends traffic although",
                    "its copy on",
                    "overwrites the last copy",
                    "starts on a damaged copy",
                    "starts on a suspect copy",
                    "is judged damaged",
                    "a refusal outdates",
                    "an exception");

    static Trace of(WorldConfig config, boolean wallClockJumps, RandomWalk.Violation violation) {
        return new Trace(
                config,
                wallClockJumps,
                violation.message().startsWith(Invariants.LIVENESS_VIOLATION),
                violation.steps());
    }

    @Override
    public String toString() {
        var text = new StringBuilder(HEADER_KEYWORD);
        text.append(" servers=").append(config.servers().size());
        text.append(" vms=").append(config.vms().size());
        text.append(" lease=").append(config.leaseTicks());
        text.append(" margin=").append(config.marginTicks());
        text.append(" second=").append(config.ticksPerSecond());
        text.append(" agents=").append(config.hasFenceAgents());
        text.append(" shared=").append(config.hasSharedDisks());
        text.append(" level=").append(config.level());
        text.append(" mirrored=").append(config.mirrored());
        text.append(" maintenance=").append(config.allowsMaintenance());
        text.append(" operator=").append(config.allowsOperatorChanges());
        text.append(" local=").append(config.hasLocalDisks());
        text.append(" damage=").append(config.allowsDamage());
        text.append(" conversions=").append(config.convertsMirrors());
        text.append(" wall-jumps=").append(wallClockJumps);
        text.append(" at-rest=").append(checksLiveness);
        config.disabledRules().stream().sorted().forEach(rule -> text.append(" off=").append(rule));
        steps.forEach(step -> text.append("; ").append(step));
        return text.toString();
    }

    /**
     * Parses the text form.
     *
     * @throws IllegalArgumentException if it is malformed
     */
    static Trace parse(String text) {
        var parts =
                Arrays.stream(text.split("[;\n]"))
                        .map(String::strip)
                        .filter(part -> !part.isEmpty() && !part.startsWith("#"))
                        .toList();
        if (parts.isEmpty() || !parts.getFirst().startsWith(HEADER_KEYWORD + " ")) {
            throw new IllegalArgumentException(
                    "A trace must begin with '" + HEADER_KEYWORD + "', not '" + text + "'");
        }
        try {
            return parse(parts.getFirst(), parts.subList(1, parts.size()));
        } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
            throw new IllegalArgumentException("Invalid trace: " + e.getMessage(), e);
        }
    }

    private static Trace parse(String header, List<String> steps) {
        var disabledRules = new java.util.ArrayList<Rule>();
        var settings = new java.util.HashMap<String, String>();
        for (var token : header.substring(HEADER_KEYWORD.length()).strip().split("\\s+")) {
            var keyValue = token.split("=", 2);
            if (keyValue[0].equals("off")) {
                disabledRules.add(Rule.parse(keyValue[1]));
            } else {
                settings.put(keyValue[0], keyValue[1]);
            }
        }
        var base =
                WorldConfig.of(
                        Integer.parseInt(settings.getOrDefault("servers", "2")),
                        Integer.parseInt(settings.getOrDefault("vms", "1")),
                        WorldConfig.toRuleSet(disabledRules));
        var config =
                new WorldConfig(
                        base.servers(),
                        base.vms(),
                        Integer.parseInt(settings.getOrDefault("lease", "6")),
                        Integer.parseInt(settings.getOrDefault("margin", "2")),
                        Integer.parseInt(settings.getOrDefault("second", "2")),
                        Boolean.parseBoolean(settings.getOrDefault("agents", "true")),
                        Boolean.parseBoolean(settings.getOrDefault("shared", "false")),
                        ProtectionLevel.valueOf(settings.getOrDefault("level", "RESTART")),
                        Boolean.parseBoolean(settings.getOrDefault("mirrored", "false")),
                        Boolean.parseBoolean(settings.getOrDefault("maintenance", "false")),
                        Boolean.parseBoolean(settings.getOrDefault("operator", "false")),
                        Boolean.parseBoolean(settings.getOrDefault("local", "false")),
                        Boolean.parseBoolean(settings.getOrDefault("damage", "false")),
                        Boolean.parseBoolean(settings.getOrDefault("conversions", "false")),
                        base.disabledRules());
        return new Trace(
                config,
                Boolean.parseBoolean(settings.getOrDefault("wall-jumps", "false")),
                Boolean.parseBoolean(settings.getOrDefault("at-rest", "false")),
                steps.stream().map(Step::parse).toList());
    }

    /**
     * Replays the trace and returns the violation, if any.
     *
     * @param loggedStepCount how many of the final steps to log
     */
    java.util.Optional<String> replay(int loggedStepCount, Consumer<String> log) {
        var world = new World(config, wallClockJumps);
        var stepper = new Stepper(world);
        for (int i = 0; i < steps.size(); i++) {
            var step = steps.get(i);
            boolean isLogged = i >= steps.size() - loggedStepCount;
            world.traceLog = isLogged ? line -> log.accept("      " + line) : null;
            if (isLogged) {
                log.accept("%4d %s%s".formatted(world.now, step, describe(world, step)));
            }
            try {
                if (!stepper.take(step)) {
                    log.accept("      (cannot happen here)");
                }
            } catch (InvariantViolationException e) {
                return java.util.Optional.of(String.valueOf(e.getMessage()));
            } catch (RuntimeException e) {
                return java.util.Optional.of("an exception: " + e);
            }
        }
        return checksLiveness ? Invariants.livenessViolation(world) : java.util.Optional.empty();
    }

    private static String describe(World world, Step step) {
        return switch (step.verb()) {
            case DELIVER, DROP_MESSAGE, DUPLICATE_MESSAGE -> {
                var envelope = world.findEnvelope(step.a());
                yield envelope == null ? "" : "   # " + describe(world, envelope.message());
            }
            case FIRE_TIMER, RETRY, STOP, RECOVER ->
                    "   # " + world.entityName(world.entityId(step.a()));
            case ENTER_MAINTENANCE,
                    EXIT_MAINTENANCE,
                    END_QUARANTINE,
                    CONFIRM_OFF,
                    REQUEST_JOIN,
                    RENEW,
                    COMPLETE_OPERATION,
                    REPORT_UNREACHABLE,
                    REPORT_REACHABLE,
                    LEAVE,
                    POWER_OFF,
                    POWER_ON,
                    SUSPEND,
                    RESUME,
                    STOP_QEMU,
                    CONTINUE_QEMU,
                    KILL_QEMU,
                    STOP_WATCHDOG,
                    CONTINUE_WATCHDOG,
                    KILL_WATCHDOG,
                    PANIC,
                    FAIL_DISK,
                    POWER_OFF_GUEST,
                    CHECK_HEARTBEAT,
                    CHECK_COPY,
                    BACK_UP_COPY,
                    TRUNCATE_COPY,
                    DELETE_COPY,
                    EDIT_COPY,
                    ROLL_BACK_COPY,
                    ROLL_BACK_SERVER,
                    CHOOSE_COPY,
                    CHECK_REPLICATION,
                    WRITE ->
                    "   # "
                            + world.nodeName(step.a() + 1)
                            + describeCompletedOperation(world, step);
            case CRASH, START, FREEZE, THAW, DISCONNECT, RECONNECT, DRIFT_CLOCK, PARTITION ->
                    "   # " + world.nodeName(step.a());
            case REPORT_MEMORY_HEALTH ->
                    "   # " + world.nodeName(step.a() + 1) + " " + Health.values()[step.b()];
            case SET_LEASE_DURATION ->
                    "   # "
                            + world.nodeName(step.a() + 1)
                            + (step.b() == 1 ? " longer" : " as usual");
            case REQUEST ->
                    "   # "
                            + world.config.vms().get(step.a())
                            + " "
                            + VmRequestKind.values()[step.b()];
            case CUT_LINK, RESTORE_LINK ->
                    "   # %s and %s"
                            .formatted(world.nodeName(step.a() + 1), world.nodeName(step.b() + 1));
            case TICK,
                    REFRESH_VIEW,
                    REFRESH_GRANT_CACHE,
                    COMPLETE_FENCE_CALL,
                    LIMIT_MESSAGES,
                    DISARM,
                    ARM ->
                    "";
        };
    }

    private static String describeCompletedOperation(World world, Step step) {
        var pendingWork = world.servers[step.a()].pendingWork;
        return step.verb() == Step.Verb.COMPLETE_OPERATION && step.b() < pendingWork.size()
                ? ": " + pendingWork.get(step.b())
                : "";
    }

    private static String describe(World world, Message message) {
        return switch (message) {
            case Message.ToVm(var vm, var input) ->
                    "to " + world.config.vms().get(vm) + ": " + TraceFormat.describe(input);
            case Message.ToServer(var server, var input) ->
                    "to server "
                            + world.config.servers().get(server)
                            + ": "
                            + TraceFormat.describe(input);
            case Message.ToNode(var server, var input) ->
                    "to " + world.config.servers().get(server) + ": " + TraceFormat.describe(input);
            case Message.CommandToNode(var server, var command) ->
                    "to %s: order %s"
                            .formatted(
                                    world.config.servers().get(server),
                                    command.getClass().getSimpleName());
            case Message.Admission(var server, var admitted) ->
                    "to %s: Admitted %s"
                            .formatted(world.config.servers().get(server), admitted.incarnation());
            case Message.LeaseReply reply ->
                    "lease of "
                            + world.config.servers().get(reply.server())
                            + reply.incarnation()
                            + (reply.granted() ? " granted" : " refused");
            case Message.LateAppend late -> "append to " + world.entityName(late.entityId());
        };
    }

    /**
     * Returns a shorter trace that causes the same kind of violation as {@code violationMessage}.
     * This method tries to remove chunks of steps, and halves the chunk size after each pass.
     */
    Trace shortened(String violationMessage) {
        var kind = violationKind(violationMessage);
        var remainingSteps = new java.util.ArrayList<>(steps);
        for (int chunkSize = Math.max(1, remainingSteps.size() / 2);
                chunkSize >= 1;
                chunkSize /= 2) {
            for (int start = remainingSteps.size() - chunkSize; start >= 0; start -= chunkSize) {
                var candidate = new java.util.ArrayList<>(remainingSteps.subList(0, start));
                candidate.addAll(
                        remainingSteps.subList(
                                Math.min(remainingSteps.size(), start + chunkSize),
                                remainingSteps.size()));
                var violation =
                        new Trace(config, wallClockJumps, false, List.copyOf(candidate))
                                .runUntilViolation();
                if (violation.isPresent()
                        && violationKind(violation.get().message()).equals(kind)) {
                    remainingSteps = new java.util.ArrayList<>(violation.get().steps());
                    start = Math.min(start, remainingSteps.size());
                }
            }
        }
        return new Trace(config, wallClockJumps, false, List.copyOf(remainingSteps));
    }

    private static String violationKind(String message) {
        for (var kind : VIOLATION_KINDS) {
            if (message.contains(kind)) {
                return kind;
            }
        }
        return message;
    }

    private java.util.Optional<RandomWalk.Violation> runUntilViolation() {
        var world = new World(config, wallClockJumps);
        var stepper = new Stepper(world);
        try {
            for (var step : steps) {
                stepper.take(step);
            }
            return java.util.Optional.empty();
        } catch (InvariantViolationException e) {
            return java.util.Optional.of(
                    new RandomWalk.Violation(
                            String.valueOf(e.getMessage()),
                            List.copyOf(stepper.takenSteps),
                            false));
        } catch (RuntimeException e) {
            return java.util.Optional.of(
                    new RandomWalk.Violation(
                            "an exception: " + e, List.copyOf(stepper.takenSteps), false));
        }
    }
}
