package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.ComponentFault.Component;
import dev.belay.lab.LabStatus.Link;
import dev.belay.lab.LabStatus.State;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the {@link Lab} faults that delay a node without killing it. Times are checked only against
 * lower limits, which also hold on a busy machine. These tests require root.
 */
@Tag("tools")
class SlowFaultTest extends FakeNodeLabFixture {
    private static final String LAB_NAME = "slow-test";

    @Test
    void slowDiskPersistsAcrossPowerCutAndLeavesNoControlGroup() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            var originalGroups = groupsOfAlpha(lab);
            lab.injectFault("alpha", ComponentFault.DISK_SLOW);
            assertThat(groupsOfAlpha(lab)).contains(lab.namespace("alpha"));
            assertThat(statusTable(lab)).contains("disk broken (slow)");

            lab.cutPower("alpha");
            lab.start("alpha");

            assertThat(groupsOfAlpha(lab)).contains(lab.namespace("alpha"));
            var tenWrites =
                    "echo $$ >%s/cgroup.procs; dd if=/dev/zero of=%s/file bs=4k count=10 oflag=direct"
                            .formatted(labGroups(), lab.disksDirectory("alpha"));
            assertThat(timeOf(() -> Shell.run("sh", "-ec", tenWrites)))
                    .isGreaterThan(Duration.ofSeconds(1));

            lab.repair("alpha", Component.DISK);

            assertThat(groupsOfAlpha(lab)).isEqualTo(originalGroups);
            assertThat(labGroups()).isEmpty();
            lab.injectFault("bravo", ComponentFault.DISK_SLOW);
        }
        assertThat(labGroups()).isEmpty();
    }

    @Test
    void slowLinkCombinesWithOtherFaultsAndLeavesNothingBehind() {
        long relayPid;
        try (var lab = Lab.up(options(LAB_NAME))) {
            var switchProcesses = new NodeProcesses(lab.switchNamespace());
            var originalRoutes = routesOfBravo(lab);
            lab.injectFault("alpha", ComponentFault.LINK_DISTANT);
            lab.cutPower("alpha");
            assertThat(switchProcesses.listProcesses()).isEmpty();
            lab.start("alpha");
            lab.powerOffSwitch();
            lab.powerOnSwitch();
            awaitCondition(() -> canSendToAlpha(lab, 1));
            assertThat(timeOf(() -> canSendToAlpha(lab, 1))).isGreaterThan(Duration.ofMillis(500));
            assertThat(statusTable(lab)).contains("link broken (distant)");
            lab.cutNetwork("alpha", "bravo", Lab.Direction.IN);
            assertThat(canConnectToAlpha(lab)).isFalse();
            lab.healNetwork("alpha");

            lab.injectFault("alpha", ComponentFault.LINK_CONGESTED);
            // This takes 2.6 s, less what fits in the sender's buffer.
            assertThat(timeOf(() -> assertThat(canSendToAlpha(lab, 16_000_000)).isTrue()))
                    .isGreaterThan(Duration.ofSeconds(1));
            assertThat(routesOfBravo(lab)).contains("cubic");
            lab.repair("alpha", Component.LINK);

            lab.injectFault("alpha", ComponentFault.LINK_LOSSY);
            assertThat(switchRules(lab)).contains("c-alpha");
            lab.repairAll();

            assertThat(switchRules(lab)).doesNotContain("alpha");
            assertThat(switchProcesses.listProcesses()).isEmpty();
            assertThat(Shell.run("ip", "-n", lab.switchNamespace(), "link"))
                    .doesNotContain("r-alpha");
            assertThat(routesOfBravo(lab)).isEqualTo(originalRoutes);
            assertThat(statusTable(lab)).doesNotContain("broken");
            awaitCondition(() -> canConnectToAlpha(lab));
            lab.injectFault("witness", ComponentFault.LINK_DISTANT);
            relayPid = switchProcesses.listProcesses().getFirst().pid();
        }
        awaitCondition(() -> ProcessHandle.of(relayPid).isEmpty());
    }

    @Test
    void switchStaysOffWhileNodeReboots() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.powerOffSwitch();
            lab.cutPower("alpha");
            lab.start("alpha");

            assertThat(lab.status().nodes()).allMatch(node -> node.link() == Link.SWITCH_OFF);
            for (var node : lab.nodes()) {
                assertThat(Shell.run("ip", "-n", lab.namespace(node), "link", "show", "cl0"))
                        .doesNotContain("LOWER_UP");
            }

            lab.repairAll();

            assertThat(lab.status().nodes()).allMatch(node -> node.link() == Link.UP);
            awaitCondition(() -> canConnectToAlpha(lab));
        }
    }

    @Test
    void resumingHungNodeProcessLeavesPausedGuestsAlone() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.pauseNodeProcess("alpha");
            assertThat(lab.status().nodes().getFirst().state()).isEqualTo(State.HUNG);
            var namespace = lab.namespace("alpha");
            Shell.startDetached(
                    home.resolve("guest.log"),
                    Map.of(),
                    List.of("ip", "netns", "exec", namespace, "sh", "-c", "kill -STOP $$"));
            awaitCondition(() -> countStoppedProcesses(namespace) == 2);

            lab.resume("alpha");

            awaitAllReady(lab);
            assertThat(countStoppedProcesses(namespace)).isEqualTo(1);
        }
    }

    private static long countStoppedProcesses(String namespace) {
        return new NodeProcesses(namespace)
                .listProcesses().stream().filter(NodeProcesses.ProcessInfo::isStopped).count();
    }

    private static String statusTable(Lab lab) {
        return LabStatusFormatter.toTable(lab.status());
    }

    private static String groupsOfAlpha(Lab lab) {
        var pid = lab.status().nodes().getFirst().jvmPid().orElseThrow();
        return Shell.run("cat", "/proc/" + pid + "/cgroup");
    }

    private static String labGroups() {
        return Shell.run("find", "/sys/fs/cgroup", "-maxdepth", "2", "-name", "*" + LAB_NAME + "*")
                .strip();
    }

    private static String routesOfBravo(Lab lab) {
        return Shell.run("ip", "-n", lab.namespace("bravo"), "route");
    }

    private static String switchRules(Lab lab) {
        return Shell.run("ip", "netns", "exec", lab.switchNamespace(), "nft", "list", "ruleset");
    }

    private static boolean canConnectToAlpha(Lab lab) {
        return canSendToAlpha(lab, 0, 1);
    }

    private static boolean canSendToAlpha(Lab lab, int bytes) {
        return canSendToAlpha(lab, bytes, 25);
    }

    private static boolean canSendToAlpha(Lab lab, int bytes, int timeoutSeconds) {
        var script =
                "ip netns exec %s timeout %d bash -c 'head -c %d /dev/zero >/dev/tcp/%s/7355'"
                        .formatted(
                                lab.namespace("bravo"),
                                timeoutSeconds,
                                bytes,
                                lab.clusterAddress("alpha"));
        return Shell.tryRun("", "sh", "-c", script).isOk();
    }

    private static Duration timeOf(Runnable action) {
        var startNanos = System.nanoTime();
        action.run();
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }
}
