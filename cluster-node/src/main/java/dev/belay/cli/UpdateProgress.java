package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.ApiClient.Answer;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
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
        Session session, String node, Map<String, JsonNode> before, long start, Duration patience) {
    private static final Duration PAUSE = Duration.ofMillis(100);
    private static final Duration SIGN_OF_LIFE = Duration.ofSeconds(10);

    /** A node that is just back hears only then that a VM has lost its second copy meanwhile. */
    private static final Duration SETTLING = Duration.ofSeconds(2);

    private static final Set<String> RUNS = Set.of("Running", "Raising", "Lockstep", "GoingSolo");

    /** All VMs by name. */
    static Map<String, JsonNode> vms(Answer answer) {
        return answer.body()
                .valueStream()
                .collect(
                        Collectors.toMap(
                                vm -> vm.path("name").asText(),
                                Function.identity(),
                                (first, _) -> first,
                                LinkedHashMap::new));
    }

    void awaitNode(String release) throws InterruptedException {
        while (!isReady()) {
            if (elapsed().compareTo(patience) >= 0) {
                throw new CliException(
                        "%s is still not ready after %d s.".formatted(node, patience.toSeconds()),
                        "Check the log: journalctl -u belay-node. To roll back: belay update --back");
            }
            Thread.sleep(PAUSE);
        }
        tell("%s restarted with %s%s".formatted(node, release, whatRanOn()));
    }

    /** Goes on from "alpha is back", after telling of each VM that did not run on. */
    private String whatRanOn() throws InterruptedException {
        var here =
                before.values().stream()
                        .filter(vm -> vm.path("primary").asText().equals(node))
                        .toList();
        var now = vms(session.client().get("/vms"));
        var others =
                here.stream()
                        .filter(vm -> !ranOn(vm, now.get(vm.path("name").asText())))
                        .map(vm -> vm.path("name").asText())
                        .toList();
        for (var name : others) {
            var vm = now.get(name);
            tell(name + ": " + (vm == null ? "deleted" : vm.path("explanation").asText()));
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
    private static boolean ranOn(JsonNode then, @Nullable JsonNode now) {
        return now != null
                && RUNS.contains(now.path("state").asText())
                && (now.path("level").asText().equals("SYSTEM")
                        || now.path("epoch").equals(then.path("epoch")));
    }

    private boolean isReady() throws InterruptedException {
        return session.client()
                .look("/health/ready")
                .filter(answer -> answer.body().path("ready").asBoolean())
                .isPresent();
    }

    /** Waits for those VMs that have lost their cover meanwhile. */
    void awaitCover() throws InterruptedException {
        long settled = System.nanoTime() + SETTLING.toNanos();
        long told = System.nanoTime();
        var lacking = new HashSet<String>();
        while (true) {
            var now = session.client().look("/vms").map(UpdateProgress::vms);
            for (var vm : now.orElse(Map.of()).values()) {
                var name = vm.path("name").asText();
                if (isCovered(vm)) {
                    if (lacking.remove(name)) {
                        tell(
                                EvacuationProgress.isForTwo(vm)
                                        ? name + " is back in sync"
                                        : name + " is protected again");
                    }
                } else if (wasCovered(name)) {
                    lacking.add(name);
                }
            }
            if (now.isPresent() && lacking.isEmpty() && System.nanoTime() >= settled) {
                return;
            }
            if (elapsed().compareTo(patience) >= 0) {
                throw new CliException(
                        "Timed out after %d s: %s not protected yet."
                                .formatted(
                                        patience.toSeconds(),
                                        String.join(" and ", lacking)
                                                + (lacking.size() == 1 ? " is" : " are")),
                        "Recovery continues in the background. Do not update another node until belay vm list shows all VMs as PROTECTED.");
            }
            if (System.nanoTime() - told >= SIGN_OF_LIFE.toNanos()) {
                told = System.nanoTime();
                now.orElse(Map.of()).values().stream()
                        .filter(vm -> lacking.contains(vm.path("name").asText()))
                        .forEach(vm -> tell(vm.path("name").asText() + ": " + onItsWay(vm)));
            }
            Thread.sleep(PAUSE);
        }
    }

    private static String onItsWay(JsonNode vm) {
        var progress = vm.path("progress");
        return progress.isObject()
                ? "syncing, %d%%".formatted(progress.path("percent").asInt())
                : vm.path("explanation").asText();
    }

    private boolean wasCovered(String vm) {
        return Optional.ofNullable(before.get(vm)).filter(UpdateProgress::isCovered).isPresent();
    }

    private static boolean isCovered(JsonNode vm) {
        return vm.path("protection").asText().equals("PROTECTED");
    }

    private Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - start);
    }

    private void tell(String what) {
        session.report(elapsed(), what);
    }
}
