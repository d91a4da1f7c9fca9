package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Runs scripts on a directory that belongs to a node in a {@link Lab} (a test cluster). The scripts
 * run in the node's mount namespace, so their mounts disappear with the node's processes, even if
 * the test fails.
 */
final class LabNodeDirectory {
    private final Lab lab;
    private final String node;
    private final Path directory;
    private final long supervisorPid;

    LabNodeDirectory(Lab lab, String node, Path directory) throws IOException {
        this.lab = lab;
        this.node = node;
        this.directory = directory;
        var pid = Files.readString(lab.dataDirectory(node).resolveSibling("supervisor.pid"));
        supervisorPid = Long.parseLong(pid.strip());
    }

    /**
     * Runs the script while the node process is down, so that nothing else writes to the directory.
     * The script must be quick, because the node's lease is not renewed meanwhile.
     */
    void runWithNodeStopped(String script) throws IOException, InterruptedException {
        lab.pause(node);
        lab.crashNodeProcess(node);
        try {
            run(script);
        } finally {
            lab.resume(node);
        }
    }

    /** Runs a Bash script in which {@code $0} is the directory. */
    void run(String script) throws IOException, InterruptedException {
        var process =
                new ProcessBuilder(
                                "nsenter",
                                "--target",
                                Long.toString(supervisorPid),
                                "--mount",
                                "bash",
                                "-ec",
                                script,
                                directory.toString())
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        assertThat(process.waitFor()).as(script).isZero();
    }
}
