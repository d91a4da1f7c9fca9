package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AlertTransportsTest {
    private static final Alert ALERT =
            new Alert(
                    Alert.Transition.OPENED,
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
    void commandReceivesAlertWithoutShellExpansion(@TempDir Path directory) throws Exception {
        var outputFile = directory.resolve("mail");
        var transports =
                new AlertTransports(
                        "{ echo \"$BELAY_ALERT\"; printenv BELAY_ALERT_TEXT; cat; } > "
                                + outputFile,
                        Webhook.NONE,
                        Optional.empty());

        assertThat(
                        transports.destinations().stream()
                                .map(destination -> destination.sendTest(ALERT)))
                .containsExactly(DeliveryResult.sent("command"));

        assertThat(Files.readString(outputFile))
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
    void failedCommandReportsStatusAndOutput() {
        assertThat(
                        new AlertTransports(
                                        "echo no mail server; exit 3",
                                        Webhook.NONE,
                                        Optional.empty())
                                .destinations().stream()
                                        .map(destination -> destination.sendTest(ALERT)))
                .containsExactly(
                        DeliveryResult.failed("command", "exited with status 3. no mail server"));
    }

    @Test
    void listOfDeliveredAlertsSurvivesRestart(@TempDir Path directory) {
        new DeliveredAlerts(directory).writeAsync(List.of(ALERT), Set.of());
        await().atMost(Duration.ofMinutes(1))
                .until(
                        () ->
                                new DeliveredAlerts(directory)
                                        .read(new ServerName("alpha"))
                                        .openAlerts(),
                        List.of(ALERT)::equals);
    }
}
