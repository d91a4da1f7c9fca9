package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.chaos.FaultSchedule.Round;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/** Tests the recovery at the end of a round, which is one batch of faults in a chaos run. */
class RoundRunnerTest {
    private static final List<String> VMS = List.of("web");

    @Test
    void powersOnServerThatIsFencedAfterFaultHasEnded(@TempDir Path dir) throws IOException {
        var cluster = new LateFencingCluster();
        try (var recorder = new HistoryRecorder(dir.resolve("history"));
                var statusPoller = new VmStatusPoller(recorder, cluster, VMS)) {
            var runner =
                    new RoundRunner(
                            cluster, VMS, statusPoller, recorder, new StoppableWaiter(), _ -> {});

            assertThat(runner.run(new Round(List.of()))).as("all VMs are protected again").isTrue();
        }
    }

    /**
     * Simulates a server that is fenced (powered off) just after the first call to {@link
     * #powerOnAllNodes}. The server recovers only after the second call.
     */
    private static final class LateFencingCluster implements TargetCluster {
        private final AtomicInteger powerOnCalls = new AtomicInteger();

        @Override
        public void powerOnAllNodes() {
            powerOnCalls.incrementAndGet();
        }

        @Override
        public Duration allowedFencingWindow() {
            return Duration.ofSeconds(5);
        }

        @Override
        public Optional<JsonNode> get(String path) {
            var vms = JsonNodeFactory.instance.arrayNode();
            vms.addObject()
                    .put("name", "web")
                    .put("level", "RESTART")
                    .put("state", "Running")
                    .put("primary", "alpha")
                    .put("protection", powerOnCalls.get() > 1 ? "PROTECTED" : "DEGRADED");
            return Optional.of(vms);
        }

        @Override
        public List<String> nodes() {
            return List.of();
        }

        @Override
        public List<String> servers() {
            return List.of();
        }

        @Override
        public List<Guest> guests() {
            return List.of();
        }

        @Override
        public JsonNode post(String path) {
            throw new AssertionError(path);
        }

        @Override
        public Set<FaultKind> supportedFaults() {
            return Set.of();
        }

        @Override
        public Action inject(FaultKind kind, String vm, String node) {
            throw new AssertionError(kind);
        }

        @Override
        public Action takeOutOfService(String server) {
            throw new AssertionError(server);
        }

        @Override
        public boolean tryEnterNetworkOf(String server) {
            return false;
        }

        @Override
        public void saveLogs(Path directory) {}

        @Override
        public void close() {}
    }
}
