package dev.belay.cli.update;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.http.TestNode;
import dev.belay.installed.InstalledVersions;
import dev.belay.installed.NeededVersion;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class UpdateCommandTest {
    private static final Instant NOW = Instant.parse("2026-11-01T12:00:00Z");

    private final TestNode node = new TestNode();
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private int restarts;
    private Optional<InstalledVersions> versions = Optional.empty();
    private NeededVersion needed = NeededVersion.NONE;
    private List<String> newSettings = List.of();
    private Optional<Path> runsFrom = Optional.empty();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void whileAnotherNodeIsMissingNothingIsChanged() {
        node.admin.alphaAnswers = false;

        assertThat(update()).isEqualTo(1);
        assertThat(err.toString())
                .contains("Nothing was changed", "alpha", "must be up", "server list");
        assertThat(restarts).isZero();
    }

    @Test
    void thereIsNoWayBackToAVersionThatIsNotThere() {
        assertThat(update("--back")).isEqualTo(1);
        assertThat(err.toString()).contains("no previous version");
        assertThat(restarts).isZero();
    }

    /** Another node could not note it, so the journal knows nothing of it yet. */
    @Test
    void thereIsNoWayBackOnceThisNodeHasNotedTheNextVersion(@TempDir Path home) throws IOException {
        install(home);
        needed = new NeededVersion(3, "0.3.0");

        assertThat(update("--back")).isEqualTo(1);
        assertThat(err.toString())
                .contains("roll back to 0.2.0", "acknowledged", "belay update --finish");
        assertThat(restarts).isZero();
        assertThat(home.resolve("current")).doesNotExist();
    }

    private void install(Path home) throws IOException {
        for (var version : List.of("0.2.0", "0.3.0")) {
            Files.createDirectories(home.resolve("run").resolve(version));
        }
        Files.writeString(home.resolve("run/0.2.0/speaks"), "2");
        Files.createSymbolicLink(home.resolve("previous"), Path.of("run/0.2.0"));
        versions = Optional.of(new InstalledVersions(home));
    }

    @Test
    void thereIsNoWayBackWithASettingThatCameLater(@TempDir Path home) throws IOException {
        install(home);
        newSettings = List.of("belay.alerts.webhook");

        assertThat(update("--back")).isEqualTo(1);
        assertThat(err.toString()).contains("0.2.0", "belay.alerts.webhook");
        assertThat(restarts).isZero();
        assertThat(home.resolve("current")).doesNotExist();
    }

    @Test
    void aVmWithASharedDiskHasToLeaveFirst() throws IOException {
        var vms =
                ApiClient.MAPPER.readTree(
                        """
                        [{"name": "web", "primary": "alpha", "disks": [{"kind": "SHARED"}]},
                         {"name": "shop", "primary": "bravo", "disks": [{"kind": "MIRRORED"}]},
                         {"name": "off", "primary": null, "disks": [{"kind": "SHARED"}]}]
                        """);

        assertThatThrownBy(() -> UpdateGuard.refuseWithSharedDisks(vms, "alpha"))
                .isInstanceOf(CliException.class)
                .hasMessageContainingAll("alpha", "shared disks", "(web)");
        UpdateGuard.refuseWithSharedDisks(vms, "bravo");
    }

    @Test
    void aNodeThatIsBackAlreadyIsNotRestarted(@TempDir Path home) throws IOException {
        install(home);
        runsFrom = Optional.of(Path.of("0.2.0"));

        assertThat(update("--back")).as(err.toString()).isZero();
        assertThat(err.toString()).contains("already", "0.2.0");
        assertThat(restarts).isZero();
    }

    @Test
    void aProcessWhoseJarsWereBuiltAnewDoesNotRunFromThem(@TempDir Path target) throws IOException {
        var jar = Files.createDirectory(target.toRealPath().resolve("lib")).resolve("belay.jar");
        Files.writeString(jar, "old");
        var process =
                new ProcessBuilder("sh", "-c", "exec 3<\"$0\"; echo; read line", jar.toString())
                        .start();
        try {
            assertThat(process.getInputStream().read()).isEqualTo('\n');
            var seen = Path.of("/proc/" + process.pid());
            assertThat(SystemdNode.runsFrom(seen, target)).isTrue();

            Files.delete(jar);
            Files.writeString(jar, "new");

            assertThat(SystemdNode.runsFrom(seen, target)).isFalse();
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    void aNodeThatAMajorityNeedsIsNotUpdatedAndOneThatVotesAloneIsWithAWord() throws IOException {
        var two = nodes(true, true);
        assertThatThrownBy(() -> UpdateGuard.refuseWithoutMajority(two, "alpha"))
                .isInstanceOf(CliException.class)
                .hasMessageContainingAll("without alpha", "quorum");
        assertThat(UpdateGuard.warning(two, "alpha")).isEmpty();

        var alone = nodes(true, false);
        UpdateGuard.refuseWithoutMajority(alone, "alpha");
        assertThat(UpdateGuard.warning(alone, "alpha").orElseThrow())
                .contains("alpha", "only voting node");
        assertThat(UpdateGuard.warning(nodes(false, true), "alpha")).isEmpty();
    }

    private static JsonNode nodes(boolean needed, boolean bravoVotes) throws IOException {
        return ApiClient.MAPPER.readTree(
                """
                [{"name": "alpha", "voter": true, "needed": %s}, {"name": "bravo", "voter": %s, "needed": false}]
                """
                        .formatted(needed, bravoVotes));
    }

    @Test
    void anUpdateIsMadeFinal() {
        assertThat(update("--finish")).isZero();
        assertThat(out.toString()).contains("The update is final");
        assertThat(update("--finish", "--back")).isEqualTo(2);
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
    void itTellsWhichNodesAreNext(String alpha, String bravo, String due, String told)
            throws IOException {
        var versions =
                """
                {"next": 2, "due": %s, "nodes": [{"name": "alpha", "release": %s}, {"name": "bravo", "release": %s}]}
                """
                        .formatted(json(due), json(alpha + "-SNAPSHOT"), json(bravo));

        assertThat(UpdateCommand.howFar(ApiClient.MAPPER.readTree(versions), "0.3.0", NOW))
                .isEqualTo(told);
    }

    private static String json(String word) {
        return word.equals("null") ? word : '"' + word + '"';
    }

    private int update(String... words) {
        var service =
                new NodeService() {
                    @Override
                    public boolean runsFrom(Path folder) {
                        return runsFrom.filter(folder::endsWith).isPresent();
                    }

                    @Override
                    public List<String> settingsUnknownTo(Path folder) {
                        return newSettings;
                    }

                    @Override
                    public NeededVersion needs() {
                        return needed;
                    }

                    @Override
                    public void restart() {
                        restarts++;
                    }
                };
        var line =
                new CommandLine(
                        new UpdateCommand(
                                name ->
                                        Optional.of(node.uri().toString())
                                                .filter(_ -> name.equals("BELAY_API")),
                                service,
                                versions));
        return line.setOut(new PrintWriter(out)).setErr(new PrintWriter(err)).execute(words);
    }
}
