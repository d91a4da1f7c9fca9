package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/**
 * A base class for tests of a {@link Lab} whose nodes are {@link FakeLabNode} processes. It keeps
 * the labs in a temporary directory, and removes them after each test.
 */
abstract class FakeNodeLabFixture {
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The directory that holds the labs. {@link #createHome} replaces the initial placeholder. */
    Path home = Path.of("/nowhere");

    @BeforeEach
    void createHome() throws IOException {
        home = Files.createTempDirectory(Path.of("/tmp"), "lab");
    }

    @AfterEach
    void removeLabs() {
        for (var name : Lab.list(home)) {
            Lab.open(name, home).down();
        }
        LabStore.deleteTree(home);
    }

    LabOptions options(String name) {
        return LabOptions.of(name, 2, 1)
                .withHome(home)
                .withStartupTimeout(TIMEOUT)
                .withNodeCommand(fakeNodeCommand());
    }

    static List<String> fakeNodeCommand() {
        return javaCommand("dev.belay.lab.FakeLabNode");
    }

    static List<String> javaCommand(String mainClass) {
        return List.of(
                System.getProperty("java.home") + "/bin/java",
                "-Xmx64m",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                mainClass);
    }

    /**
     * Starts a process that writes to the disk of server alpha, and waits until the write blocks.
     * The disk must already be frozen.
     */
    void blockProcessOnDisk(Lab lab) {
        var file = lab.disksDirectory("alpha").resolve("blocked-write").toString();
        Shell.startDetached(
                home.resolve("guest.log"),
                Map.of(),
                List.of("ip", "netns", "exec", lab.namespace("alpha"), "touch", file));
        awaitCondition(() ->
                new NodeProcesses(lab.namespace("alpha"))
                        .listProcesses().stream()
                                .anyMatch(process ->
                                        process.state() == 'D'
                                                && process.commandLine().startsWith("touch")));
    }

    /** Starts a process on alpha that reads the file from the drive once its input is closed. */
    static Process startReader(Lab lab, Path file) throws IOException {
        var script =
                "echo ready; read -r go; exec dd if=\"$0\" of=/dev/null bs=4k iflag=direct,noatime";
        var reader =
                new ProcessBuilder(
                                "ip",
                                "netns",
                                "exec",
                                lab.namespace("alpha"),
                                "sh",
                                "-c",
                                script,
                                file.toString())
                        .start();
        if (!"ready".equals(reader.inputReader().readLine())) {
            throw new IOException("the reader did not start");
        }
        return reader;
    }

    static List<String> loopDeviceFilesUnder(Path directory) {
        return Shell.run("losetup", "--list", "--noheadings", "--output", "BACK-FILE")
                .lines()
                .filter(file -> file.startsWith(directory + "/"))
                .toList();
    }

    /** Waits instead of asserting once, because a health check can time out on a busy machine. */
    static void awaitAllReady(Lab lab) {
        awaitCondition(() -> lab.status().isReady());
    }

    static void awaitCondition(BooleanSupplier condition) {
        var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime())
                    .as("condition is met before the deadline")
                    .isLessThan(deadlineNanos);
            Shell.sleep(50);
        }
    }
}
