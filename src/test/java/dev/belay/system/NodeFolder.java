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
final class NodeFolder {
    private final Lab lab;
    private final String node;
    private final Path folder;
    private final long supervisor;

    NodeFolder(Lab lab, String node, Path folder) throws IOException {
        this.lab = lab;
        this.node = node;
        this.folder = folder;
        var pid = Files.readString(lab.data(node).resolveSibling("supervisor.pid"));
        supervisor = Long.parseLong(pid.strip());
    }

    /** Nothing writes meanwhile, and it takes less than a lease. */
    void withoutTheNode(String script) throws IOException, InterruptedException {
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
                                Long.toString(supervisor),
                                "--mount",
                                "bash",
                                "-ec",
                                script,
                                folder.toString())
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        assertThat(process.waitFor()).as(script).isZero();
    }
}
