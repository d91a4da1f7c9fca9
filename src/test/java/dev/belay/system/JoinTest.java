package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Forms a cluster with {@code belay init} and {@code belay join}, replaces a failed machine, and
 * removes another machine. The set of Raft voters must reflect each change, and Belay must refuse
 * to remove the last voter.
 */
@Tag("join")
class JoinTest {
    private static final Pattern JOIN_MESSAGE = Pattern.compile("is a member after \\d+ ms");

    /**
     * {@code cluster.sh} performs all steps, and this test checks its output. There, a "stranger"
     * is a client without credentials.
     */
    @Test
    void machinesJoinAndLeaveAndUserLogsIn(@TempDir Path directory) throws IOException {
        var output = Script.run("resources/join/cluster.sh", "../../belay", directory.toString());

        JOIN_MESSAGE.matcher(output).results().forEach(match -> System.err.println(match.group()));
        assertThat(output)
                .contains("as ada, viewer", "for 30 days")
                .contains("a stranger gets 401")
                .containsPattern("server alpha +Asked .* by root from 127.0.0.1")
                .contains("alpha is the only voting node")
                .contains("witness is needed for quorum while alpha")
                .endsWith("bravo votes alone");
        assertThat(JOIN_MESSAGE.matcher(output).results()).as("machines that joined").hasSize(3);
    }
}
