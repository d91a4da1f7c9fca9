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
 * Slows a lab node's cluster link by inserting a {@link LinkRelay} in front of the switch.
 *
 * <pre>
 *   cl0 ==== c-NODE   relay   q-NODE ==== r-NODE in "cluster"
 * </pre>
 */
record SlowLink(LabHandle lab, String node) {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);

    /** Gives the relay the nodes' CPU priority, so that busy guests do not add to the delay. */
    private static final String WITH_NODE_PRIORITY =
            "echo -15 2>/dev/null >/proc/self/autogroup; exec nice -n -15 \"$@\"";

    /** Inserts the relay. The delay and the rate apply to each direction. */
    void insert(Duration delay, int megabitsPerSecond) {
        remove();
        var nodePort = LabPlan.switchPortName(node);
        var relayPort = LabPlan.relayPortName(node);
        var relayPeer = "q-" + node;
        runIp(
                """
                link add name %1$s type veth peer name %2$s
                link set dev %1$s up
                link set dev %2$s up
                """
                        .formatted(relayPort, relayPeer));
        Shell.startDetached(
                logFile(),
                Map.of(),
                List.of(
                        "ip",
                        "netns",
                        "exec",
                        namespace(),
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
                        interfaceIndex(nodePort),
                        interfaceIndex(relayPeer),
                        Long.toString(delay.toMillis()),
                        Integer.toString(megabitsPerSecond)));
        if (!Await.until(START_TIMEOUT, 20, () -> readLog().contains(LinkRelay.READY_MESSAGE))) {
            throw new LabException("cannot slow the link on %s: %s".formatted(node, readLog()));
        }
        runIp(
                "link set dev %s nomaster\nlink set dev %s master cluster\n"
                        .formatted(nodePort, relayPort));
    }

    /** Connects the node directly again. This also works if it is off or has no relay. */
    void remove() {
        // Delete the relay's port last, because that is slow and the link is broken meanwhile.
        Shell.tryRun(
                "link set dev %1$s nomaster\nlink set dev %2$s master cluster\nlink del %1$s\n"
                        .formatted(LabPlan.relayPortName(node), LabPlan.switchPortName(node)),
                "ip",
                "-n",
                namespace(),
                "-force",
                "-batch",
                "-");
        var processes = new NodeProcesses(namespace());
        processes.listProcesses().stream()
                .filter(process -> process.commandLine().contains(processLabel() + " "))
                .forEach(process -> processes.kill(process.pid()));
        LabStore.deleteTree(logFile());
    }

    private String namespace() {
        return LabPlan.switchNamespace(lab.name());
    }

    private String processLabel() {
        return "-Drelay.node=" + node;
    }

    private void runIp(String commands) {
        Shell.runWithInput(commands, "ip", "-n", namespace(), "-batch", "-");
    }

    private String interfaceIndex(String device) {
        return Shell.run("ip", "-n", namespace(), "link", "show", "dev", device).split(":", 2)[0];
    }

    private Path logFile() {
        return lab.files(node).directory().resolve("relay.log");
    }

    private String readLog() {
        try {
            return Files.readString(logFile());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
