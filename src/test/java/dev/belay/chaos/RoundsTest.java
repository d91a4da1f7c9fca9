package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import dev.belay.chaos.Schedule.Round;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RoundsTest {
    private static final List<String> VMS = List.of("web");

    @Test
    void aServerThatIsFencedAfterItsFaultGetsItsPowerBack(@TempDir Path dir) throws IOException {
        var cluster = new FencedLate();
        try (var recorder = new Recorder(dir.resolve("history"));
                var claims = new Claims(recorder, cluster, VMS)) {
            var rounds = new Rounds(cluster, VMS, claims, recorder, new Patience(), _ -> {});

            assertThat(rounds.run(new Round(List.of()))).as("all is protected again").isTrue();
        }
    }

    /** Its server is switched off just after the first time that all got their power. */
    private static final class FencedLate implements TestedCluster {
        private final AtomicInteger starts = new AtomicInteger();

        @Override
        public void startAll() {
            starts.incrementAndGet();
        }

        @Override
        public Duration lateFencing() {
            return Duration.ofSeconds(5);
        }

        @Override
        public Optional<JsonNode> get(String path) {
            var all = JsonNodeFactory.instance.arrayNode();
            all.addObject()
                    .put("name", "web")
                    .put("level", "RESTART")
                    .put("state", "Running")
                    .put("primary", "alpha")
                    .put("protection", starts.get() > 1 ? "PROTECTED" : "DEGRADED");
            return Optional.of(all);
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
        public Set<FaultKind> faults() {
            return Set.of();
        }

        @Override
        public Mending fail(FaultKind kind, String vm, String node) {
            throw new AssertionError(kind);
        }

        @Override
        public Mending vacate(String server) {
            throw new AssertionError(server);
        }

        @Override
        public boolean enter(String server) {
            return false;
        }

        @Override
        public void keepLogs(Path folder) {}

        @Override
        public void close() {}
    }
}
