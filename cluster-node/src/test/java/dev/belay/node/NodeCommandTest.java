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

/** How a node ends that cannot start. */
class NodeCommandTest {
    @TempDir private Path folder;

    private record End(int code, String said) {}

    private End run(String config) throws IOException {
        var file = Files.writeString(folder.resolve("belay.conf"), config);
        var console = System.err;
        var said = new ByteArrayOutputStream();
        System.setErr(new PrintStream(said, true, StandardCharsets.UTF_8));
        try {
            return new End(NodeCommand.run(file), said.toString(StandardCharsets.UTF_8));
        } finally {
            System.setErr(console);
        }
    }

    @Test
    void allMistakesAreSaidAtOnceAndNoSupervisorNeedsToTryAgain() throws IOException {
        var end =
                run(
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

        assertThat(end.code()).isEqualTo(78);
        assertThat(end.said())
                .contains("belay.conf has 3 errors", "line 3: belay.lease.duration", "use 30s")
                .contains("line 4: unknown setting belay.htpp.port", "belay.http.port?")
                .contains("line 6:", "use 10.0.0.11 without");
    }

    /** Its disk may be mounted a moment later. */
    @Test
    void aFileThatIsMissingMayBeThereAtTheNextTry() throws IOException {
        var end =
                run(
                        """
                        belay.node.name = alpha
                        belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = server } ]
                        belay.http.token-file = /none/token
                        """);

        assertThat(end.code()).isEqualTo(1);
        assertThat(end.said()).contains("line 3", "/none/token");
    }
}
