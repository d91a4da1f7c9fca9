package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.admin.Readiness;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.http.TestNode;
import dev.belay.input.Mappers;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Runs the local node check against a real HTTP endpoint. The local node is alpha, and the witness
 * is gamma.
 */
@Timeout(300)
class LocalNodeCheckTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private LocalNodeCheck newCheck() {
        return new LocalNodeCheck(node.uri().resolve("/api/v1/"), "alpha", Duration.ofMinutes(1));
    }

    @Test
    void passesWhenNodeIsReady() {
        assertThat(newCheck().run()).extracting(Finding::verdict).containsExactly(Verdict.GOOD);
    }

    @Test
    void reportsWhyNodeIsNotReady() {
        node.cluster.readiness =
                new Readiness(
                        false, "quorum is unreachable", new ServerName("alpha"), Optional.empty());

        assertThat(newCheck().run())
                .first()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Verdict.BAD);
                    assertThat(finding.description()).contains("quorum is unreachable");
                    assertThat(finding.remedy()).contains("quorum");
                });
    }

    @Test
    void reportsClockSkew() {
        node.cluster.witnessClockOffset = Optional.of(Duration.ofSeconds(-7));

        assertThat(newCheck().run())
                .anySatisfy(finding -> {
                    assertThat(finding.subject()).isEqualTo("clock of gamma");
                    assertThat(finding.verdict()).isEqualTo(Finding.Verdict.POOR);
                    assertThat(finding.description()).contains("7 s behind");
                    assertThat(finding.remedy()).contains("NTP");
                });
    }

    @Test
    void readsQemuVersionAndLockstepSupport() {
        var status = newCheck().nodeStatus().orElseThrow();
        assertThat(status.path("qemu").asString()).isEqualTo("11.1.3");
        assertThat(LockstepCheck.evaluateNodeStatus(status).verdict()).isEqualTo(Verdict.GOOD);
    }

    @Test
    void includesNodeExplanationWhenLockstepIsUnavailable() throws IOException {
        var mapper = Mappers.PLAIN;
        var finding =
                LockstepCheck.evaluateNodeStatus(
                        mapper.readTree(
                                """
                                {"lockstep": false, "explanation": "It is up. No VM runs in lockstep there: no room."}
                                """));
        assertThat(finding.verdict()).isEqualTo(Verdict.POOR);
        assertThat(finding.description()).contains("no room");
        assertThat(
                        LockstepCheck.evaluateNodeStatus(mapper.readTree("{\"lockstep\": null}"))
                                .verdict())
                .isEqualTo(Verdict.UNKNOWN);
    }

    @Test
    void reportsUnknownWhenNodeIsNotListening() {
        var check = newCheck();
        node.close();
        assertThat(check.run()).extracting(Finding::verdict).isEqualTo(List.of(Verdict.UNKNOWN));
    }
}
