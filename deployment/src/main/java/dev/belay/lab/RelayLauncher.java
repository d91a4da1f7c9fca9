package dev.belay.lab;

import dev.belay.os.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Starts and stops a {@link LinkRelay} in the namespace of a lab's switch.
 *
 * @param label tells it from the other relays there
 */
record RelayLauncher(String namespace, String label, Path logFile) {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);

    /** Gives the relay the nodes' CPU priority, so that busy guests do not add to the delay. */
    private static final String WITH_NODE_PRIORITY =
            "echo -15 2>/dev/null >/proc/self/autogroup; exec nice -n -15 \"$@\"";

    /** Waits until it relays. The delay and the rate apply to each direction. */
    void start(String firstDevice, String secondDevice, Duration delay, int megabitsPerSecond) {
        Shell.startDetached(
                logFile,
                Map.of(),
                List.of(
                        "ip",
                        "netns",
                        "exec",
                        namespace,
                        "sh",
                        "-c",
                        WITH_NODE_PRIORITY,
                        "sh",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        processLabel(),
                        "-Xmx256m",
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-XX:-UsePerfData",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        LinkRelay.class.getName(),
                        interfaceIndex(firstDevice),
                        interfaceIndex(secondDevice),
                        Long.toString(delay.toMillis()),
                        Integer.toString(megabitsPerSecond)));
        if (!Await.until(START_TIMEOUT, 20, () -> readLog().contains(LinkRelay.READY_MESSAGE))) {
            throw new LabException("cannot slow the link of %s: %s".formatted(label, readLog()));
        }
    }

    /** This also works if it is not running. */
    void stop() {
        var processes = new NodeProcesses(namespace);
        processes.listProcesses().stream()
                .filter(process -> process.commandLine().contains(processLabel() + " "))
                .forEach(process -> processes.kill(process.pid()));
        LabStore.deleteTree(logFile);
    }

    private String processLabel() {
        return "-Drelay.node=" + label;
    }

    private String interfaceIndex(String device) {
        return Shell.run("ip", "-n", namespace, "link", "show", "dev", device).split(":", 2)[0];
    }

    private String readLog() {
        try {
            return Files.readString(logFile);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
