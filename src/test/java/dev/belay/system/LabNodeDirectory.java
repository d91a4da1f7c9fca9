package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A folder of a lab's node as the node's processes see it. What is mounted there goes with them,
 * whatever becomes of the test.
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

    /** Nothing writes meanwhile, and it takes less than a lease. */
    void runWithNodeStopped(String script) throws IOException, InterruptedException {
        lab.pause(node);
        lab.crash(node);
        try {
            run(script);
        } finally {
            lab.resume(node);
        }
    }

    /**
     * @param script in which the folder is $0
     */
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
