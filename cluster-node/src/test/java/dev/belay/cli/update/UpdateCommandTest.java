package dev.belay.cli.update;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.http.TestNode;
import dev.belay.installed.InstalledVersions;
import dev.belay.installed.RequiredClusterVersion;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import tools.jackson.databind.JsonNode;

class UpdateCommandTest {
    private static final Instant NOW = Instant.parse("2026-11-01T12:00:00Z");

    private final TestNode node = new TestNode();
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private int restartCount;
    private Optional<InstalledVersions> installedVersions = Optional.empty();
    private RequiredClusterVersion requiredVersion = RequiredClusterVersion.NONE;
    private List<String> unsupportedSettings = List.of();
    private Optional<Path> runningDirectory = Optional.empty();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void refusesUpdateWhileAnotherNodeIsDown() {
        node.cluster.isAlphaReachable = false;

        assertThat(runUpdate()).isEqualTo(1);
        assertThat(err.toString())
                .contains("Nothing was changed", "alpha", "must be up", "server list");
        assertThat(restartCount).isZero();
    }

    @ParameterizedTest
    @CsvSource({
        "1, 1, First update to 0.2.0",
        "2, 2, First update to 0.3.0",
        "2, 3, First finish the update to 0.3.0",
        "3, 3, First update to 0.4.0",
        "3, 4, First finish the update to 0.4.0",
        "1, 4, First finish the update to 0.4.0"
    })
    void refusesToSkipRelease(
            int clusterVersion, int supportedVersion, String remedy, @TempDir Path home)
            throws IOException {
        installTwoReleases(home);
        Files.createSymbolicLink(home.resolve("newest"), Path.of("run/0.3.0"));
        node.cluster.clusterVersion = clusterVersion;
        node.cluster.supportedVersion = supportedVersion;

        assertThat(runUpdate()).isEqualTo(1);
        assertThat(err.toString()).contains("Nothing was changed", remedy);
        assertThat(restartCount).isZero();
        assertThat(home.resolve("current")).doesNotExist();
    }

    @Test
    void refusesNodesThatAreOffWithoutFinish() {
        assertThat(runUpdate("--back", "--off", "bravo")).isEqualTo(2);
        assertThat(err.toString()).contains("only be used with --finish");
        assertThat(restartCount).isZero();
    }

    @Test
    void explainsThatOlderReleaseCannotDoWithoutNode() {
        node.cluster.clusterVersion = ClusterVersion.FIRST;

        assertThat(runUpdate("--finish", "--off", "beta")).isEqualTo(1);
        assertThat(err.toString()).contains("only with all nodes", "update.md");
    }

    @Test
    void refusesRollbackWithoutPreviousRelease() {
        assertThat(runUpdate("--back")).isEqualTo(1);
        assertThat(err.toString()).contains("no previous version");
        assertThat(restartCount).isZero();
    }

    /**
     * The next cluster version may take effect as soon as all nodes have acknowledged it. The
     * previous release does not support that version, so a rollback is no longer safe.
     */
    @Test
    void refusesRollbackAfterNextClusterVersionIsAcknowledged(@TempDir Path home)
            throws IOException {
        installTwoReleases(home);
        requiredVersion = new RequiredClusterVersion(3, "0.3.0");

        assertThat(runUpdate("--back")).isEqualTo(1);
        assertThat(err.toString())
                .contains("roll back to 0.2.0", "acknowledged", "belay update --finish");
        assertThat(restartCount).isZero();
        assertThat(home.resolve("current")).doesNotExist();
    }

    /**
     * Installs 0.2.0 and 0.3.0. A file named "speaks" holds the newest cluster version that a
     * release supports.
     */
    private void installTwoReleases(Path home) throws IOException {
        for (var release : List.of("0.2.0", "0.3.0")) {
            Files.createDirectories(home.resolve("run").resolve(release));
        }
        Files.writeString(home.resolve("run/0.2.0/speaks"), "2");
        node.cluster.clusterVersion = 2;
        Files.createSymbolicLink(home.resolve("previous"), Path.of("run/0.2.0"));
        installedVersions = Optional.of(new InstalledVersions(home));
    }

    @Test
    void refusesRollbackWhenPreviousReleaseDoesNotSupportSetting(@TempDir Path home)
            throws IOException {
        installTwoReleases(home);
        unsupportedSettings = List.of("belay.alerts.webhook");

        assertThat(runUpdate("--back")).isEqualTo(1);
        assertThat(err.toString()).contains("0.2.0", "belay.alerts.webhook");
        assertThat(restartCount).isZero();
        assertThat(home.resolve("current")).doesNotExist();
    }

    @Test
    void refusesUpdateOnlyWhileLocalVmCannotPause() throws IOException {
        var vms =
                ApiClient.MAPPER.readTree(
                        """
                        [{"name": "web", "primary": "alpha", "disks": [{"kind": "SHARED"}]},
                         {"name": "shop", "primary": "bravo", "disks": [{"kind": "MIRRORED"}]},
                         {"name": "off", "primary": null, "disks": [{"kind": "SHARED"}]}]
                        """);

        assertThatThrownBy(() -> UpdateGuard.checkVmsCanPause(vms, "alpha", Set.of()))
                .isInstanceOf(CliException.class)
                .hasMessageContainingAll("alpha", "shared disks", "(web)");
        UpdateGuard.checkVmsCanPause(vms, "alpha", Set.of("web"));
        UpdateGuard.checkVmsCanPause(vms, "bravo", Set.of());
    }

    @Test
    void skipsRestartWhenAlreadyRolledBack(@TempDir Path home) throws IOException {
        installTwoReleases(home);
        runningDirectory = Optional.of(Path.of("0.2.0"));

        assertThat(runUpdate("--back")).as(err.toString()).isZero();
        assertThat(err.toString()).contains("already", "0.2.0");
        assertThat(restartCount).isZero();
    }

    @Test
    void detectsThatJarsOfRunningProcessWereReplaced(@TempDir Path installDirectory)
            throws IOException {
        var jar =
                Files.createDirectory(installDirectory.toRealPath().resolve("lib"))
                        .resolve("belay.jar");
        Files.writeString(jar, "old");
        var process =
                new ProcessBuilder("sh", "-c", "exec 3<\"$0\"; echo; read line", jar.toString())
                        .start();
        try {
            assertThat(process.getInputStream().read()).isEqualTo('\n');
            var procDirectory = Path.of("/proc/" + process.pid());
            assertThat(SystemdNodeService.runsFrom(procDirectory, installDirectory)).isTrue();

            Files.delete(jar);
            Files.writeString(jar, "new");

            assertThat(SystemdNodeService.runsFrom(procDirectory, installDirectory)).isFalse();
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    void refusesUpdateThatBreaksQuorumUnlessNodeIsOnlyVoter() throws IOException {
        var twoVoters = nodes(true, true);
        assertThatThrownBy(() -> UpdateGuard.checkQuorum(twoVoters, "alpha"))
                .isInstanceOf(CliException.class)
                .hasMessageContainingAll("without alpha", "quorum");
        assertThat(UpdateGuard.singleVoterWarning(twoVoters, "alpha")).isEmpty();

        var singleVoter = nodes(true, false);
        UpdateGuard.checkQuorum(singleVoter, "alpha");
        assertThat(UpdateGuard.singleVoterWarning(singleVoter, "alpha").orElseThrow())
                .contains("alpha", "only voting node");
        assertThat(UpdateGuard.singleVoterWarning(nodes(false, true), "alpha")).isEmpty();
    }

    private static JsonNode nodes(boolean alphaNeededForQuorum, boolean isBravoVoter)
            throws IOException {
        return ApiClient.MAPPER.readTree(
                """
                [{"name": "alpha", "voter": true, "needed": %s}, {"name": "bravo", "voter": %s, "needed": false}]
                """
                        .formatted(alphaNeededForQuorum, isBravoVoter));
    }

    @Test
    void finishOptionFinalizesUpdate() {
        assertThat(runUpdate("--finish")).isZero();
        assertThat(out.toString()).contains("The update is final");
        assertThat(runUpdate("--finish", "--back")).isEqualTo(2);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "0.3.0 | null  | null | 1 of 2 nodes has 0.3.0. Next: bravo.",
                "0.3.0 | 0.3.0 | 2026-11-01T12:09:58Z | All nodes have 0.3.0. The update becomes final in ten minutes. To finalize it now: belay update --finish",
                "0.3.0 | 0.3.0 | 2026-11-01T12:00:20Z | All nodes have 0.3.0. The update becomes final in a minute. To finalize it now: belay update --finish",
                "0.3.0 | 0.3.0 | null | All nodes have 0.3.0."
            })
    void describesRolloutProgress(
            String alphaRelease, String bravoRelease, String finalizesAt, String expected)
            throws IOException {
        var versionsJson =
                """
                {"next": 2, "due": %s, "nodes": [{"name": "alpha", "release": %s}, {"name": "bravo", "release": %s}]}
                """
                        .formatted(
                                toJsonLiteral(finalizesAt),
                                toJsonLiteral(alphaRelease + "-SNAPSHOT"),
                                toJsonLiteral(bravoRelease));

        assertThat(
                        UpdateCommand.describeRollout(
                                ApiClient.MAPPER.readTree(versionsJson), "0.3.0", NOW))
                .isEqualTo(expected);
    }

    private static String toJsonLiteral(String value) {
        return value.equals("null") ? value : '"' + value + '"';
    }

    private int runUpdate(String... args) {
        var service =
                new NodeService() {
                    @Override
                    public Set<String> pausableVms() {
                        return Set.of();
                    }

                    @Override
                    public boolean isRunningFrom(Path directory) {
                        return runningDirectory.filter(directory::endsWith).isPresent();
                    }

                    @Override
                    public List<String> settingsUnsupportedBy(Path directory) {
                        return unsupportedSettings;
                    }

                    @Override
                    public RequiredClusterVersion requiredClusterVersion() {
                        return requiredVersion;
                    }

                    @Override
                    public void restart() {
                        restartCount++;
                    }
                };
        var commandLine =
                new CommandLine(
                        new UpdateCommand(
                                name ->
                                        Optional.of(node.uri().toString())
                                                .filter(_ -> name.equals("BELAY_API")),
                                service,
                                installedVersions));
        return commandLine.setOut(new PrintWriter(out)).setErr(new PrintWriter(err)).execute(args);
    }
}
