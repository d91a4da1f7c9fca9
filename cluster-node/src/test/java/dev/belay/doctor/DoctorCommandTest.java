package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import tools.jackson.databind.JsonNode;

/**
 * Runs {@code belay doctor} against the machine that executes the tests. In the JSON output, {@code
 * about} is a finding's subject and {@code fact} is its description.
 */
@Timeout(300)
class DoctorCommandTest {
    private final StringWriter out = new StringWriter();

    @TempDir private Path directory;

    private int runDoctor(String... args) {
        return new CommandLine(new DoctorCommand()).setOut(new PrintWriter(out)).execute(args);
    }

    private String writeConfig(String extraSettings) throws IOException {
        return Files.writeString(
                        directory.resolve("belay.conf"),
                        """
                        belay.node { name = alpha, data-dir = "%s/data/of/alpha" }
                        belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = witness } ]
                        %s
                        """
                                .formatted(directory, extraSettings))
                .toString();
    }

    private JsonNode findingFor(String subject) throws IOException {
        return Mappers.PLAIN
                .readTree(out.toString())
                .valueStream()
                .filter(finding -> finding.path("about").asString().equals(subject))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no finding for " + subject + " in " + out));
    }

    @Test
    void reportsFindingsAsJsonAndLeavesNoFiles() throws IOException {
        try (var portBlocker = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            var configFile = writeConfig("belay.http.port = " + portBlocker.getLocalPort());

            assertThat(runDoctor("--json", "--config", configFile)).isEqualTo(1);
            assertThat(findingFor("configuration").path("verdict").asString()).isEqualTo("good");
            assertThat(findingFor("port " + portBlocker.getLocalPort()).path("verdict").asString())
                    .isEqualTo("bad");
            assertThat(findingFor("disk " + directory + "/data/of/alpha").path("fact").asString())
                    .contains("synchronous write");
        }
        try (var files = Files.list(directory)) {
            assertThat(files).containsExactly(directory.resolve("belay.conf"));
        }
    }

    @Test
    void reportsInvalidConfigurationAsFindings() throws IOException {
        for (var invalidSetting :
                List.of(
                        "belay.no.such = key",
                        "belay.journal.port = many",
                        "belay.journal.port = 70000",
                        "belay.server.memory-mib = much",
                        "belay.http.address = \"a b\"",
                        "}{")) {
            var context = DoctorContext.read(Path.of(writeConfig(invalidSetting)), true);
            assertThat(context.isConfigured()).as(invalidSetting).isFalse();
            assertThat(context.configFindings())
                    .as(invalidSetting)
                    .isNotEmpty()
                    .allMatch(finding -> finding.verdict() == Finding.Verdict.BAD);
        }
    }

    @Test
    void missingConfigFileIsErrorOnlyIfUserSpecifiedIt() {
        var configFile = directory.resolve("none.conf");
        assertThat(DoctorContext.read(configFile, false).configFindings())
                .extracting(Finding::verdict)
                .containsExactly(Finding.Verdict.UNKNOWN);
        assertThat(DoctorContext.read(configFile, true).configFindings())
                .extracting(Finding::verdict)
                .containsExactly(Finding.Verdict.BAD);
    }

    @Test
    void printsRemedyBelowItsFinding() {
        var printer = new PrintWriter(out);
        DoctorCommand.print(
                printer,
                List.of(
                        Finding.bad("port 1", "Port is in use.", "Stop the process."),
                        Finding.good("clock", "Synchronized.")));
        printer.flush();
        assertThat(out.toString().lines())
                .containsExactly(
                        "bad      port 1  Port is in use.",
                        "                 Stop the process.",
                        "good     clock   Synchronized.");
    }
}
