package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the {@code what-next} script without Docker. In a Compose deployment, the script waits for
 * the nodes to start and then prints the user's next steps.
 */
class WhatNextScriptTest {
    @Test
    void printsPendingNodesAndThenNextSteps(@TempDir Path directory) throws IOException {
        // The second node fails only its first health check, because mkdir succeeds only once.
        Script.installFakeProgram(
                directory,
                "health",
                """
                #!/bin/sh
                [ "$BELAY_HTTP_ADDRESS" = 192.0.2.1 ] || ! mkdir "${0%/*}/asked" 2>/dev/null
                """);
        Script.installFakeProgram(directory, "sleep", "#!/bin/sh\n");

        var output =
                Script.run(
                        "env",
                        "PATH=" + directory + ":" + System.getenv("PATH"),
                        "../../deployment/docker/what-next",
                        "alpha=192.0.2.1",
                        "bravo=192.0.2.2");

        assertThat(output).startsWith("Waiting for bravo (").contains("belay vm create");
    }
}
