package dev.belay.system;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * Runs a lab's nodes on the old build (the previous release) until they are updated to this source
 * tree.
 */
record TwoBuilds(Lab lab) {
    private static final Path OLD_BUILD_LIB = Path.of(System.getenv("BELAY_RELEASE"), "target/lib");
    private static final Path NEW_BUILD_LIB =
            Path.of("../../target/lib").toAbsolutePath().normalize();

    /** Starts the new build if the node's update marker exists, and the old build otherwise. */
    private static final Path LAUNCHER = Path.of("resources/either.sh").toAbsolutePath();

    static LabOptions configure(LabOptions options) {
        // The lease must outlast a node restart, which is slow without an AOT cache.
        var environment =
                Map.of("JAVA_HOME", System.getProperty("java.home"), "BELAY_LEASE_DURATION", "15s");
        return options.withNodeCommand(
                        List.of(
                                "bash",
                                LAUNCHER.toString(),
                                OLD_BUILD_LIB.toString(),
                                NEW_BUILD_LIB.toString()))
                .withEnvironment(environment)
                .withSettings("belay.calm.cool-down = 1s");
    }

    Path updateMarker(String node) {
        return lab.configFile(node).resolveSibling("updated");
    }

    void update(String node) {
        assertDoesNotThrow(() -> Files.writeString(updateMarker(node), ""));
        restart(node);
    }

    void rollBack(String node) {
        assertDoesNotThrow(() -> Files.delete(updateMarker(node)));
        restart(node);
    }

    void restart(String node) {
        lab.crashNodeProcess(node);
        lab.awaitReady(node, ClusterDriver.TIMEOUT);
    }
}
