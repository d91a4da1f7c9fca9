package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the user accounts and the API token of a Belay 0.2.0 cluster work after an upgrade.
 * The test starts the current build on data that was recorded with 0.2.0. See {@code
 * releases/README.md}.
 */
@Tag("update")
class ReleasedAccountsTest {
    private static final Path RECORDED_CLUSTER_DIR =
            Path.of("releases/0.2.0/accounts").toAbsolutePath();
    private static final Instant SIMULATED_RESTART_TIME = Instant.parse("2026-12-26T18:11:00Z");

    @TempDir Path directory;

    @Test
    void passwordsAndTokenWorkAfterUpgrade() throws IOException {
        Script.run("tar", "xJf", RECORDED_CLUSTER_DIR + "/data.tar.xz", "-C", directory.toString());
        try (var machines =
                new BareMachines(
                        directory, RecordedTime.environment(SIMULATED_RESTART_TIME, directory))) {
            for (var machine : BareMachines.NAMES) {
                machines.run(machine, "systemctl enable --now belay-node");
            }
            ReleaseUpgradeTestBase.assertEventually(() ->
                    assertThat(machines.run("alpha", "belay server list"))
                            .containsPattern("(?s)alpha .* up .*bravo .* up .*witness .* up "));
            // The remote API port may open up to a second after the local API is available.
            ReleaseUpgradeTestBase.assertEventually(
                    () -> machines.run("bravo", "bash -c '</dev/tcp/10.98.0.11/7350'"));

            assertThat(logIn(machines, "ada", "correct horse")).contains("ada, admin");
            assertThat(logIn(machines, "bob", "battery staple")).contains("bob, operator of web*");
            assertThatThrownBy(() -> logIn(machines, "ada", "battery staple"))
                    .hasMessageContaining("password");

            assertThat(runWithToken(machines, "server list")).contains("alpha", "bravo", "witness");
            assertThatThrownBy(() -> runWithToken(machines, "disarm --for 1m --reason test"))
                    .hasMessageContaining("viewer");
        }
    }

    /**
     * Logs in from another machine, using the TLS certificate fingerprint recorded with version
     * 0.2.0.
     */
    private String logIn(BareMachines machines, String user, String password) throws IOException {
        return machines.run(
                "bravo",
                "echo '%s' | HOME=%s belay login 10.98.0.11:7350 --user %s --fingerprint $(cat %s/fingerprint)"
                        .formatted(password, directory, user, RECORDED_CLUSTER_DIR));
    }

    private String runWithToken(BareMachines machines, String command) throws IOException {
        return machines.run(
                "bravo",
                "belay %s --api https://10.98.0.11:7350 --token-file %s/token --ca-file %s/alpha/data/endpoint.pem"
                        .formatted(command, RECORDED_CLUSTER_DIR, directory));
    }
}
