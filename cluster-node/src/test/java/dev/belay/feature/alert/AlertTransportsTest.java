package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.status.Concern;
import dev.belay.model.VmName;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AlertTransportsTest {
    private static final Alert ALERT =
            new Alert(
                    Alert.Occasion.OPENED,
                    new Concern(
                            "server/alpha",
                            Concern.Kind.SERVER,
                            Concern.Urgency.SOON,
                            Optional.empty(),
                            "Server alpha is lost; $(touch /tmp/never)",
                            "It does not answer.",
                            "Repair it.",
                            List.of(),
                            List.of(new VmName("web"))),
                    Instant.EPOCH);

    @Test
    void aCommandGetsTheMessageAndNothingOfItIsRun(@TempDir Path folder) throws Exception {
        var mail = folder.resolve("mail");
        var ways =
                new AlertTransports(
                        "{ echo \"$BELAY_ALERT\"; printenv BELAY_ALERT_TEXT; cat; } > " + mail,
                        Webhook.NONE,
                        Optional.empty());

        assertThat(ways.all().stream().map(way -> way.test(ALERT)))
                .containsExactly(Delivery.sent("command"));

        assertThat(Files.readString(mail))
                .startsWith(
                        """
                        Server alpha is lost; $(touch /tmp/never)
                        It does not answer.
                        What to do: Repair it.
                        Not protected: web
                        """)
                .contains("\"id\":\"server/alpha\"", "\"over\":false");
    }

    @Test
    void aCommandThatFailsSaysWhy() {
        assertThat(
                        new AlertTransports(
                                        "echo no mail server; exit 3",
                                        Webhook.NONE,
                                        Optional.empty())
                                .all().stream().map(way -> way.test(ALERT)))
                .containsExactly(
                        Delivery.failed("command", "exited with status 3. no mail server"));
    }

    @Test
    void deliveredAlertsSurviveARestart(@TempDir Path folder) {
        new DeliveredAlerts(folder).write(List.of(ALERT));
        await().atMost(Duration.ofMinutes(1))
                .until(new DeliveredAlerts(folder)::read, List.of(ALERT)::equals);
    }
}
