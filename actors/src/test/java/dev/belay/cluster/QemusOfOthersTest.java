package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Over sockets on loopback. */
class QemusOfOthersTest {
    private static final Node ALPHA =
            new Node(new ServerName("alpha"), Role.SERVER, "127.0.0.1", 1, true, "");
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 1, true, "");
    private static final RunRight WEB =
            new RunRight(new VmName("web"), new Epoch(7), BRAVO.name(), new Incarnation(1));

    private record Has(List<String> usable, Set<String> running) implements QemuBuilds {
        @Override
        public boolean isNeeded(String build) {
            return running.contains(build);
        }

        @Override
        public Optional<String> of(VmName vm, Epoch epoch) {
            return running.stream().filter(_ -> epoch.equals(WEB.epoch())).findFirst();
        }

        @Override
        public Optional<String> machineType(VmName vm, Epoch epoch) {
            return of(vm, epoch).map(_ -> "pc-q35-11.1");
        }
    }

    @Test
    void eachServerSaysWhichItHasAndInWhichOneAVmRuns() throws IOException {
        try (var bravo =
                Lifeline.open(
                        "127.0.0.1",
                        0,
                        () -> new Lifeline.Here(BRAVO.name(), "run", new Incarnation(1), 0),
                        new DisarmCountdown())) {
            var directory = new NodeDirectory(ALPHA.name(), List.of(ALPHA, BRAVO));
            var others = new QemusOfOthers(directory, bravo.port());

            others.poll(BRAVO);
            assertThat(others.areEverywhere("11.2.0-c")).as("nobody says no").isTrue();
            assertThat(others.of(WEB)).as("as from an older node").isEmpty();

            bravo.qemusAre(new Has(List.of("11.1.4-b", "11.1.3-a"), Set.of("11.1.3-a")));
            // Who answers late counts as one that does not answer.
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        others.poll(BRAVO);
                        return others.areRunning("11.1.3-a");
                    });
            assertThat(others.areEverywhere("11.1.4-b")).isTrue();
            assertThat(others.areEverywhere("11.2.0-c")).isFalse();
            assertThat(others.areRunning("11.1.3-a")).isTrue();
            assertThat(others.areRunning("11.1.4-b")).isFalse();
            assertThat(others.of(WEB)).contains("11.1.3-a");
            assertThat(others.machineType(WEB)).contains("pc-q35-11.1");
            assertThat(
                            others.of(
                                    new RunRight(
                                            WEB.vm(),
                                            new Epoch(8),
                                            BRAVO.name(),
                                            new Incarnation(1))))
                    .isEmpty();

            bravo.close();
            others.poll(BRAVO);
            assertThat(others.areEverywhere("11.2.0-c")).as("as it said last").isFalse();
            directory.become(List.of(ALPHA));
            assertThat(others.areEverywhere("11.2.0-c")).as("it was removed").isTrue();
        }
    }

    @Test
    void aServerWithAQemuOfItsOwnHasNone() throws IOException {
        try (var bravo =
                Lifeline.open(
                        "127.0.0.1",
                        0,
                        () -> new Lifeline.Here(BRAVO.name(), "run", new Incarnation(1), 0),
                        new DisarmCountdown())) {
            var others =
                    new QemusOfOthers(
                            new NodeDirectory(ALPHA.name(), List.of(ALPHA, BRAVO)), bravo.port());
            bravo.qemusAre(QemuBuilds.NONE);
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        others.poll(BRAVO);
                        return !others.areEverywhere("11.2.0-c");
                    });
            assertThat(others.of(WEB)).isEmpty();
        }
    }
}
