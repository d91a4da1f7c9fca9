package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.admin.Readiness;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.http.TestNode;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What is said of a node that runs, by its real endpoint. */
@Timeout(300)
class RunningHereTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private RunningHere here() {
        return new RunningHere(node.uri().resolve("/api/v1/"), "alpha", Duration.ofMinutes(1));
    }

    @Test
    void aNodeThatIsReadyIsGood() {
        assertThat(here().look()).extracting(Finding::verdict).containsExactly(Verdict.GOOD);
    }

    @Test
    void oneThatIsNotReadySaysWhy() {
        node.admin.readiness =
                new Readiness(
                        false, "no quorum answers", new ServerName("alpha"), Optional.empty());

        assertThat(here().look())
                .first()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Verdict.BAD);
                    assertThat(finding.fact()).contains("no quorum answers");
                    assertThat(finding.remedy()).contains("quorum");
                });
    }

    @Test
    void clocksThatDifferAreTold() {
        node.admin.witnessAhead = Optional.of(Duration.ofSeconds(-7));

        assertThat(here().look())
                .anySatisfy(finding -> {
                    assertThat(finding.about()).isEqualTo("clock of gamma");
                    assertThat(finding.verdict()).isEqualTo(Finding.Verdict.POOR);
                    assertThat(finding.fact()).contains("7 s behind");
                    assertThat(finding.remedy()).contains("NTP");
                });
    }

    @Test
    void itTellsItsQemuAndWhetherLockstepWorks() {
        var self = here().self().orElseThrow();
        assertThat(self.path("qemu").asText()).isEqualTo("11.1.3");
        assertThat(Lockstep.told(self).verdict()).isEqualTo(Verdict.GOOD);
    }

    @Test
    void whyLockstepDoesNotWorkIsInTheNodesWords() throws IOException {
        var json = new ObjectMapper();
        var unproven =
                Lockstep.told(
                        json.readTree(
                                """
                                {"lockstep": false, "explanation": "It is up. No VM runs in lockstep there: no room."}
                                """));
        assertThat(unproven.verdict()).isEqualTo(Verdict.POOR);
        assertThat(unproven.fact()).contains("no room");
        assertThat(Lockstep.told(json.readTree("{\"lockstep\": null}")).verdict())
                .isEqualTo(Verdict.UNKNOWN);
    }

    @Test
    void whereNobodyListensNoNodeRuns() {
        var gone = here();
        node.close();
        assertThat(gone.look()).extracting(Finding::verdict).isEqualTo(List.of(Verdict.UNKNOWN));
    }
}
