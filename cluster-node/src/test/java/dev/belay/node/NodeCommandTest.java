package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the exit code and error output of a node that cannot start. */
class NodeCommandTest {
    @TempDir private Path directory;

    private record Result(int exitCode, String stderr) {}

    private Result runNode(String config) throws IOException {
        var file = Files.writeString(directory.resolve("belay.conf"), config);
        var originalErr = System.err;
        var stderr = new ByteArrayOutputStream();
        System.setErr(new PrintStream(stderr, true, StandardCharsets.UTF_8));
        try {
            return new Result(NodeCommand.run(file), stderr.toString(StandardCharsets.UTF_8));
        } finally {
            System.setErr(originalErr);
        }
    }

    /** Exit code 78 is {@code EX_CONFIG} from sysexits.h. */
    @Test
    void reportsAllConfigErrorsAndExitsWithNonRetryableCode() throws IOException {
        var result =
                runNode(
                        """
                        belay {
                          node.name = alpha
                          lease.duration = 30
                          htpp.port = 7350
                          cluster.nodes = [
                            { name = alpha, address = "10.0.0.11:7355", role = server }
                          ]
                        }
                        """);

        assertThat(result.exitCode()).isEqualTo(78);
        assertThat(result.stderr())
                .contains("belay.conf has 3 errors", "line 3: belay.lease.duration", "use 30s")
                .contains("line 4: unknown setting belay.htpp.port", "belay.http.port?")
                .contains("line 6:", "use 10.0.0.11 without");
    }

    /** The file may be on a disk that is not mounted yet, so a later start may succeed. */
    @Test
    void exitsWithRetryableCodeWhenReferencedFileIsMissing() throws IOException {
        var result =
                runNode(
                        """
                        belay.node.name = alpha
                        belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = server } ]
                        belay.http.token-file = /none/token
                        """);

        assertThat(result.exitCode()).isEqualTo(1);
        assertThat(result.stderr()).contains("line 3", "/none/token");
    }
}
