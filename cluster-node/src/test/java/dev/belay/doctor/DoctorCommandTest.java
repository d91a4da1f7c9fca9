package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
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

/** The whole command, on the machine that runs the tests. */
@Timeout(300)
class DoctorCommandTest {
    private final StringWriter out = new StringWriter();

    @TempDir private Path folder;

    private int doctor(String... words) {
        return new CommandLine(new DoctorCommand()).setOut(new PrintWriter(out)).execute(words);
    }

    private String config(String more) throws IOException {
        return Files.writeString(
                        folder.resolve("belay.conf"),
                        """
                        belay.node { name = alpha, data-dir = "%s/data/of/alpha" }
                        belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = witness } ]
                        %s
                        """
                                .formatted(folder, more))
                .toString();
    }

    private JsonNode about(String about) throws IOException {
        return new ObjectMapper()
                .readTree(out.toString())
                .valueStream()
                .filter(finding -> finding.path("about").asText().equals(about))
                .findFirst()
                .orElseThrow(() -> new AssertionError("nothing about " + about + " in " + out));
    }

    /** Its own port is held by this test, which is no node. */
    @Test
    void aWitnessIsLookedAtAndNothingIsLeftBehind() throws IOException {
        try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            var file = config("belay.http.port = " + taken.getLocalPort());

            assertThat(doctor("--json", "--config", file)).isEqualTo(1);
            assertThat(about("configuration").path("verdict").asText()).isEqualTo("good");
            assertThat(about("port " + taken.getLocalPort()).path("verdict").asText())
                    .isEqualTo("bad");
            assertThat(about("disk " + folder + "/data/of/alpha").path("fact").asText())
                    .contains("synchronous write");
        }
        try (var left = Files.list(folder)) {
            assertThat(left).containsExactly(folder.resolve("belay.conf"));
        }
    }

    @Test
    void whatIsWrongInAConfigurationIsSaidAndTheMachineLookedAtAllTheSame() throws IOException {
        for (var wrong :
                List.of(
                        "belay.no.such = key",
                        "belay.journal.port = many",
                        "belay.journal.port = 70000",
                        "belay.server.memory-mib = much",
                        "belay.http.address = \"a b\"",
                        "}{")) {
            var plan = Plan.read(Path.of(config(wrong)), true);
            assertThat(plan.isConfigured()).as(wrong).isFalse();
            assertThat(plan.findings())
                    .as(wrong)
                    .isNotEmpty()
                    .allMatch(finding -> finding.verdict() == Finding.Verdict.BAD);
        }
    }

    @Test
    void aMachineWithoutAConfigurationIsNotBadForThat() {
        var file = folder.resolve("none.conf");
        assertThat(Plan.read(file, false).findings())
                .extracting(Finding::verdict)
                .containsExactly(Finding.Verdict.UNKNOWN);
        assertThat(Plan.read(file, true).findings())
                .extracting(Finding::verdict)
                .containsExactly(Finding.Verdict.BAD);
    }

    @Test
    void remediesStandBelowWhatNeedsThem() {
        var printer = new PrintWriter(out);
        DoctorCommand.print(
                printer,
                List.of(
                        Finding.bad("port 1", "It is taken.", "End it."),
                        Finding.good("clock", "It is set.")));
        printer.flush();
        assertThat(out.toString().lines())
                .containsExactly(
                        "bad      port 1  It is taken.",
                        "                 End it.",
                        "good     clock   It is set.");
    }
}
