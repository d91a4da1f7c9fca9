package dev.belay.lab;

import java.time.Duration;

/**
 * Slows a lab node's cluster link by inserting a {@link LinkRelay} in front of the switch.
 *
 * <pre>
 *   cl0 ==== c-NODE   relay   q-NODE ==== r-NODE in "cluster"
 * </pre>
 */
record SlowLink(LabHandle lab, String node) {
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
        relay().start(nodePort, relayPeer, delay, megabitsPerSecond);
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
        relay().stop();
    }

    private String namespace() {
        return LabPlan.switchNamespace(lab.name());
    }

    private RelayLauncher relay() {
        return new RelayLauncher(
                namespace(), node, lab.files(node).directory().resolve("relay.log"));
    }

    private void runIp(String commands) {
        Shell.runWithInput(commands, "ip", "-n", namespace(), "-batch", "-");
    }
}
