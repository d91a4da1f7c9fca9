package dev.belay.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Fails and repairs a real RAID array and a real bond, in an emulated Debian host. */
@Tag("alerts")
class RealRaidAndBondTest {
    @Test
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    void sensorsFollowTheKernel(@TempDir Path directory) throws IOException {
        var builder =
                new ProcessBuilder(
                        "../src/test/resources/java-with-kvm.sh",
                        directory.toString(),
                        RaidAndBondScenario.class.getName());
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        var host = builder.redirectErrorStream(true).start();
        // JUnit's timeout cannot interrupt a read from a pipe.
        CompletableFuture.delayedExecutor(25, TimeUnit.MINUTES).execute(host::destroyForcibly);
        try {
            var lines =
                    host.inputReader().lines().takeWhile(line -> !line.equals("finished")).toList();

            assertThat(lines)
                    .containsSequence(
                            "reported: [RAID md0 HEALTHY]",
                            "reported: [RAID md0 DEGRADED (it lacks 1 of its 2 members (failed: loop1))]",
                            "reported: [RAID md0 DEGRADED (it lacks 1 of its 2 members, and is rebuilding)]",
                            "reported: [RAID md0 HEALTHY]",
                            "reported: [BOND bond1 HEALTHY]",
                            "reported: [BOND bond1 DEGRADED (member nica is down)]",
                            "reported: [BOND bond1 HEALTHY]",
                            "reported: [BOND bond1 DEGRADED (member nicb is gone)]");
        } finally {
            host.destroyForcibly().onExit().join();
        }
    }
}
