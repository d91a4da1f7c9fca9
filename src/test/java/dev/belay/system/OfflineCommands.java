package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Runs {@code belay cluster} commands on a lab node's own files and in its network namespace. */
record OfflineCommands(Lab lab) {
    /** Asserts the exit code, and returns the output. */
    String run(String node, int exitCode, String arguments) throws IOException {
        var command = new ArrayList<>(List.of("ip", "netns", "exec", lab.namespace(node)));
        // A lab node has its own boot ID, without which its VM processes would not be recognized.
        command.addAll(
                List.of(
                        "sh",
                        "-ec",
                        "mount --bind \"$0\" /proc/sys/kernel/random/boot_id; exec \"$@\"",
                        lab.configFile(node).resolveSibling("boot_id").toString()));
        command.addAll(lab.nodeCommand().subList(0, lab.nodeCommand().indexOf("node")));
        command.add("cluster");
        command.addAll(List.of(arguments.split(" ", -1)));
        command.addAll(List.of("--config", lab.configFile(node).toString()));
        var process = Script.processBuilder(command.toArray(String[]::new)).start();
        var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        System.out.println(output);
        assertThat(process.onExit().join().exitValue()).as(output).isEqualTo(exitCode);
        return output;
    }

    /** Recovers the cluster on a stopped node, and waits until that node is ready. */
    void recover(String node, String... vms) throws IOException {
        assertThat(run(node, 0, "recover --yes"))
                .contains("Stopping the VMs", "is now a single-node cluster");
        assertThat(vms).allSatisfy(vm -> assertThat(lab.qemuProcesses(vm)).isEmpty());
        lab.saveLogs("recovered");
        lab.start(node);
        lab.awaitReady(node, ClusterDriver.TIMEOUT);
    }
}
