package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.os.Tool;
import java.util.List;

/** A network namespace at the far end of a link with limited bandwidth, for a bare secondary. */
final class LimitedLink implements AutoCloseable {
    static final String FAR_ADDRESS = "10.215.1.2";
    private static final String NAMESPACE = "belay-bench-colo";
    private static final String DEVICE = "colo-link";

    LimitedLink(int megabitsPerSecond) {
        close();
        run("ip netns add " + NAMESPACE);
        run("ip link add %s up type veth peer name far netns %s".formatted(DEVICE, NAMESPACE));
        run("ip address add 10.215.1.1/24 dev " + DEVICE);
        run("ip -n %s address add %s/24 dev far".formatted(NAMESPACE, FAR_ADDRESS));
        run("ip -n %s link set far up".formatted(NAMESPACE));
        // The same queue as in a lab.
        run(
                "tc qdisc add dev %s root tbf rate %dmbit burst 64kb latency 500ms"
                        .formatted(DEVICE, megabitsPerSecond));
    }

    /** Returns the words that run a program at the far end. */
    List<String> commandPrefix() {
        return List.of("ip", "netns", "exec", NAMESPACE);
    }

    long sentBytes() {
        return Long.parseLong(run("cat /sys/class/net/%s/statistics/tx_bytes".formatted(DEVICE)));
    }

    /** Returns what a lab's server has sent on its cluster link. */
    static long sentBytes(Lab lab, String server) {
        return Long.parseLong(
                run(
                        "ip netns exec %s cat /sys/class/net/cl0/statistics/tx_bytes"
                                .formatted(lab.namespace(server))));
    }

    private static String run(String command) {
        var result = Tool.run(LockstepTestbed.TIMEOUT, List.of(command.split(" ")));
        if (!result.isSuccess()) {
            throw new LabException(command + ": " + result.errorMessage());
        }
        return result.output().strip();
    }

    @Override
    public void close() {
        Tool.run(LockstepTestbed.TIMEOUT, List.of("ip", "link", "delete", DEVICE));
        Tool.run(LockstepTestbed.TIMEOUT, List.of("ip", "netns", "delete", NAMESPACE));
    }
}
