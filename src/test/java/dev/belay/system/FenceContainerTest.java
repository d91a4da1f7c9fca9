package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how a failed node's container is powered off (fenced). The fence agent sends an
 * authenticated request to the power service, which kills the container. A fake {@code socat}
 * replaces both the network and Docker.
 *
 * <p>The shell command {@code power answer} runs the power service. The variable {@code PEER}
 * overrides the remote end of the agent's connection. The command {@code agent status} exits with 2
 * if the container is off.
 */
class FenceContainerTest {
    private static final String SECRET = "fencing-secret-0123456789";
    private static final String TOKEN = "shared-token-0123456789";
    private static final String FAILURE_EXIT = "exit 1";
    private static final String FAKE_SOCAT =
            """
            #!/bin/bash
            if [[ $* = *TCP4:* ]]; then
              eval "${PEER:-tee sent | power answer | tee received}"
            elif grep -q /kill; then
              touch killed
            else
              echo "HTTP/1.0 200 OK {\\"Running\\":$([ -e killed ] && echo false || echo true)}"
            fi
            """;

    @TempDir Path directory;

    @BeforeEach
    void setUp() throws IOException {
        Script.installFakeProgram(directory, "socat", FAKE_SOCAT);
        Files.writeString(directory.resolve("secret"), SECRET + "\n");
        Files.writeString(directory.resolve("token"), TOKEN + "\n");
    }

    @Test
    void powersOffContainerWithoutSendingSecret() throws IOException {
        assertThat(run("agent status")).endsWith("exit 0");
        assertThat(run("agent off")).endsWith("exit 0");
        assertThat(run("agent status")).endsWith("exit 2");

        assertThat(run("cat sent received")).contains("status belay").doesNotContain(SECRET, TOKEN);
    }

    @Test
    void recordedExchangeCannotBeReplayedToEitherSide() throws IOException {
        assertThat(run("agent off")).endsWith("exit 0");
        Files.delete(directory.resolve("killed"));

        assertRefused("power answer <sent");
        assertThat(run("PEER='cat received; cat >/dev/null' agent off")).endsWith(FAILURE_EXIT);
    }

    @Test
    void alteredReplyDoesNotConfirmFencing() throws IOException {
        assertThat(run("PEER='power answer | sed -u s/on$/off/' agent status"))
                .endsWith(FAILURE_EXIT);
    }

    @Test
    void alteredAndRedirectedRequestsAreRefused() throws IOException {
        assertRefused("PEER='sed -u s/^status/off/ | power answer' agent status");
        assertRefused("SOCAT_SOCKADDR=192.0.2.2 agent off");
        assertRefused("PEER='BELAY_FENCE_SECRET_FILE=token power answer' agent off");
    }

    @Test
    void refusesEmptySecretAndOtherContainers() throws IOException {
        assertThat(run("BELAY_POWER=other agent off"))
                .contains("unknown server")
                .endsWith(FAILURE_EXIT);
        assertThat(run(": >secret; agent off")).contains("at least 16").endsWith(FAILURE_EXIT);
        assertRefused(
                "echo off belay | BELAY_FENCE_SECRET_FILE= BELAY_TOKEN_FILE=secret power answer");
    }

    @Test
    void acceptsSharedTokenOnlyIfNoFencingSecretIsSet() throws IOException {
        var legacyRequest = "echo off belay " + TOKEN + " | power answer";
        assertRefused(legacyRequest);

        assertThat(run("unset BELAY_FENCE_SECRET_FILE; " + legacyRequest)).startsWith("off");
        assertThat(run("unset BELAY_FENCE_SECRET_FILE; agent status")).endsWith("exit 2");
        assertThat(run("cat sent")).contains("status belay").doesNotContain(TOKEN);
    }

    private void assertRefused(String command) throws IOException {
        assertThat(run(command)).contains("authentication failed");
        assertThat(directory.resolve("killed")).doesNotExist();
    }

    /**
     * Runs a shell command and returns its output and exit code. The pipe through {@code cat} makes
     * the shell wait for the power service, which outlives the agent.
     */
    private String run(String command) throws IOException {
        return Script.run(
                "timeout",
                "60",
                "bash",
                "-c",
                """
                export PATH=$0:$PWD/../../deployment/docker:$PATH SOCAT_SOCKADDR=192.0.2.1
                export BELAY_POWER=belay BELAY_FENCE_SECRET_FILE=secret BELAY_TOKEN_FILE=token
                cd "$0"
                agent() { printf 'action=%s\\nplug=belay\\nip=192.0.2.1\\n' "$1" | fence-container; }
                { eval "$1"; echo "exit $?"; } 2>&1 | cat
                """,
                directory.toString(),
                command);
    }
}
