package dev.belay.cli.server;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;

/**
 * Watches a server until nothing is on it any more, and tells on stderr what becomes of each VM.
 * The node that is asked may lag behind what was just ordered: nothing is concluded before it shows
 * that.
 *
 * @param restart whether it was also ordered that VMs be restarted
 */
public record EvacuationProgress(
        Session session, String path, String name, boolean restart, WaitLimit limit) {
    private static final Duration PAUSE = Duration.ofMillis(250);
    private static final Duration BYTES_INTERVAL = Duration.ofSeconds(10);
    public static final Set<String> AWAY = Set.of("unreachable", "fencing", "fenced", "frozen");

    /** A VM that has left finds out within this time whether a second server takes it. */
    public static final Duration SEARCH = Duration.ofSeconds(5);

    /**
     * VMs are not said to stay before nothing has moved for this long: another server that is back
     * just now takes them a moment later. One that may still be booting gets more time.
     */
    private static final Duration SETTLING = Duration.ofSeconds(3);

    private static final Duration COMING_BACK = Duration.ofSeconds(30);

    Answer untilEmpty() throws InterruptedException {
        var start = TimeMark.now();
        var moving = start;
        Map<String, String> told = new LinkedHashMap<>();
        var seen = new HashSet<String>();
        var awaited = new HashSet<List<String>>();
        boolean begun = false;
        boolean isCopying = false;
        var reported = Duration.ZERO;
        while (true) {
            var answer = session.client().get(path);
            var maintenance = answer.body().path("maintenance");
            if (maintenance.isNull() && begun) {
                throw new CliException(
                        "Someone else took server '%s' out of maintenance mode.".formatted(name),
                        "To see who: belay events");
            }
            begun |= !maintenance.isNull();
            var elapsed = start.elapsed();
            if (isAsOrdered(maintenance)) {
                told = tellChanges(told, left(maintenance), elapsed);
                seen.addAll(told.keySet());
                if (maintenance.path("empty").asBoolean()) {
                    return withThoseThatAreAlone(answer, seen);
                }
                var away = staying(maintenance) == told.size() ? away() : List.<String>of();
                if (staying(maintenance) < told.size()) {
                    moving = TimeMark.now();
                } else if (moving.isOlderThan(away.isEmpty() ? SETTLING : COMING_BACK)) {
                    throw held("Server '%s' could not be fully evacuated".formatted(name), told);
                }
                if (!away.isEmpty() && awaited.add(away)) {
                    session.report(
                            elapsed,
                            "waiting for %s, which may be coming back"
                                    .formatted(String.join(", ", away)));
                }
            }
            if (elapsed.minus(reported).compareTo(BYTES_INTERVAL) >= 0) {
                reported = elapsed;
                isCopying = reportTransfers(told.keySet(), elapsed);
            }
            if (limit.isExceeded(elapsed, isCopying)) {
                throw held(
                        "Server '%s' is still not evacuated after %d s"
                                .formatted(name, limit.seconds()),
                        told);
            }
            Thread.sleep(PAUSE);
        }
    }

    /** Returns whether any of these VMs is being copied, or is queued for that. */
    private boolean reportTransfers(Set<String> vms, Duration elapsed) throws InterruptedException {
        boolean found = false;
        for (var vm : session.client().get("/vms").body()) {
            var vmName = vm.path("name").asText();
            if (vms.contains(vmName) && vm.hasNonNull("transfer")) {
                session.report(elapsed, vmName + ": " + vm.path("explanation").asText());
                found = true;
            }
        }
        return found;
    }

    /** Other servers that ran before and do not now. */
    private List<String> away() throws InterruptedException {
        return session.client()
                .get("/servers")
                .body()
                .valueStream()
                .filter(node -> !node.path("name").asText().equals(name))
                .filter(node -> node.path("role").asText().equals("server"))
                .filter(node -> AWAY.contains(node.path("state").asText()))
                .map(node -> node.path("name").asText())
                .toList();
    }

    /**
     * Waits a little for the names of VMs without a second server: that the last VM has left is
     * known before it is that nobody takes its second copy.
     */
    private Answer withThoseThatAreAlone(Answer empty, Set<String> left)
            throws InterruptedException {
        var start = TimeMark.now();
        var answer = empty;
        while (true) {
            var told = new HashSet<String>();
            answer.body()
                    .path("maintenance")
                    .path("unprotected")
                    .forEach(vm -> told.add(vm.asText()));
            boolean searching = false;
            for (var vm : left) {
                searching |= !told.contains(vm) && isAlone(vm);
            }
            if (!searching || start.isOlderThan(SEARCH)) {
                return answer;
            }
            Thread.sleep(PAUSE);
            answer = session.client().get(path);
        }
    }

    private boolean isAlone(String vm) throws InterruptedException {
        return session.client()
                .find(ApiPaths.vm(vm))
                .filter(answer -> VmStatus.of(answer.body()).lacksSecondServer())
                .isPresent();
    }

    private boolean isAsOrdered(JsonNode maintenance) {
        return !maintenance.isNull() && (maintenance.path("restartVms").asBoolean() || !restart);
    }

    private static Map<String, String> left(JsonNode maintenance) {
        var left = new LinkedHashMap<String, String>();
        maintenance
                .path("remaining")
                .forEach(vm -> left.put(vm.path("vm").asText(), vm.path("why").asText()));
        return left;
    }

    private static long staying(JsonNode maintenance) {
        return maintenance
                .path("remaining")
                .valueStream()
                .filter(vm -> !vm.path("moves").asBoolean())
                .count();
    }

    private Map<String, String> tellChanges(
            Map<String, String> before, Map<String, String> now, Duration elapsed) {
        now.forEach((vm, why) -> {
            if (!why.equals(before.get(vm))) {
                session.report(elapsed, vm + ": " + why);
            }
        });
        before.keySet().stream()
                .filter(vm -> !now.containsKey(vm))
                .forEach(vm -> session.report(elapsed, vm + ": evacuated"));
        return now;
    }

    private CliException held(String what, Map<String, String> left) {
        var reasons = new StringJoiner("; ");
        reasons.setEmptyValue("the queried node does not show the evacuation yet");
        left.forEach((vm, why) -> reasons.add(vm + ": " + why));
        return new CliException(
                "%s: %s.".formatted(what, reasons),
                "The server stays in maintenance mode: it receives no VMs, and evacuation continues where possible. Run this command again to check. To leave maintenance mode: belay server activate "
                        + name);
    }
}
