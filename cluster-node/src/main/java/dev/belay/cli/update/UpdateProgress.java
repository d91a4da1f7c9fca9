package dev.belay.cli.update;

import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Watches a node whose process starts anew until it is back and each VM is covered again that was
 * before, and tells on stderr how that goes.
 *
 * @param node its name
 * @param before all VMs of the cluster, by name, as they were
 * @param start when the old process was told to end
 */
record UpdateProgress(
        Session session, String node, Map<String, VmStatus> before, TimeMark start, WaitLimit limit) {
    private static final Duration PAUSE = Duration.ofMillis(100);
    private static final Duration SIGN_OF_LIFE = Duration.ofSeconds(10);

    /** A node that is just back hears only then that a VM has lost its second copy meanwhile. */
    private static final Duration SETTLING = Duration.ofSeconds(2);

    /** All VMs by name. */
    static Map<String, VmStatus> vms(Answer answer) {
        var vms = new LinkedHashMap<String, VmStatus>();
        answer.body().valueStream().map(VmStatus::of).forEach(vm -> vms.putIfAbsent(vm.name(), vm));
        return vms;
    }

    void awaitNode(String release) throws InterruptedException {
        while (!isReady()) {
            if (limit.isExceeded(start.elapsed(), false)) {
                throw new CliException(
                        "%s is still not ready after %d s.".formatted(node, limit.seconds()),
                        "Check the log: journalctl -u belay-node. To roll back: belay update --back");
            }
            Thread.sleep(PAUSE);
        }
        tell("%s restarted with %s%s".formatted(node, release, whatRanOn()));
    }

    /** Goes on from "alpha is back", after telling of each VM that did not run on. */
    private String whatRanOn() throws InterruptedException {
        var here = before.values().stream().filter(vm -> vm.primary().equals(node)).toList();
        var now = vms(session.client().get("/vms"));
        var others =
                here.stream()
                        .filter(vm -> !ranOn(vm, now.get(vm.name())))
                        .map(VmStatus::name)
                        .toList();
        for (var name : others) {
            var vm = now.get(name);
            tell(name + ": " + (vm == null ? "deleted" : vm.explanation()));
        }
        int ranOn = here.size() - others.size();
        return switch (ranOn) {
            case 0 -> "";
            case 1 -> others.isEmpty() ? "; its VM kept running" : "; one of its VMs kept running";
            default ->
                    "; %s %d VMs kept running"
                            .formatted(others.isEmpty() ? "its" : "the other", ranOn);
        };
    }

    /** A second copy that is made anew counts as a new right to run; the guest notices nothing. */
    private static boolean ranOn(VmStatus then, @Nullable VmStatus now) {
        return now != null
                && VmStatus.RUNS.contains(now.state())
                && (now.level().equals("SYSTEM") || now.epoch().equals(then.epoch()));
    }

    private boolean isReady() throws InterruptedException {
        return session.client()
                .look("/health/ready")
                .filter(answer -> answer.body().path("ready").asBoolean())
                .isPresent();
    }

    /** Waits for those VMs that have lost their cover meanwhile. */
    void awaitCover() throws InterruptedException {
        var settled = TimeMark.after(SETTLING);
        var told = TimeMark.now();
        var lacking = new HashSet<String>();
        while (true) {
            var now = session.client().look("/vms").map(UpdateProgress::vms);
            for (var vm : now.orElse(Map.of()).values()) {
                var name = vm.name();
                if (vm.isProtected()) {
                    if (lacking.remove(name)) {
                        tell(
                                vm.needsSecondServer()
                                        ? name + " is back in sync"
                                        : name + " is protected again");
                    }
                } else if (wasCovered(name)) {
                    lacking.add(name);
                }
            }
            if (now.isPresent() && lacking.isEmpty() && settled.hasPassed()) {
                return;
            }
            // A cluster that is being updated may not report transfers yet.
            boolean isSyncing =
                    now.orElse(Map.of()).values().stream()
                            .anyMatch(vm -> lacking.contains(vm.name()) && vm.percent() >= 0);
            if (limit.isExceeded(start.elapsed(), isSyncing)) {
                var vms = String.join(" and ", lacking) + (lacking.size() == 1 ? " is" : " are");
                throw new CliException(
                        "Timed out after %d s: %s not protected yet."
                                .formatted(limit.seconds(), vms),
                        "Recovery continues in the background. Do not update another node until belay vm list shows all VMs as PROTECTED.");
            }
            if (told.isOlderThan(SIGN_OF_LIFE)) {
                told = TimeMark.now();
                now.orElse(Map.of()).values().stream()
                        .filter(vm -> lacking.contains(vm.name()))
                        .forEach(vm -> tell(vm.name() + ": " + onItsWay(vm)));
            }
            Thread.sleep(PAUSE);
        }
    }

    private static String onItsWay(VmStatus vm) {
        return vm.percent() >= 0 ? "syncing, %d%%".formatted(vm.percent()) : vm.explanation();
    }

    private boolean wasCovered(String vm) {
        return Optional.ofNullable(before.get(vm)).filter(VmStatus::isProtected).isPresent();
    }

    private void tell(String what) {
        session.report(start.elapsed(), what);
    }
}
