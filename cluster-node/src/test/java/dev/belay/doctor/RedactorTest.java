package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.input.Mappers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RedactorTest {
    @Test
    void hidesSecretsAndThenFindsThemInLogs(@TempDir Path directory) throws IOException {
        var redactor = new Redactor();
        var tokenFile = Files.writeString(directory.resolve("token"), "sharedtoken12345\n");
        var settings =
                redactor.settings(
                        ConfigFactory.parseString(
                                """
                                # old password: commented77
                                belay.http { port = 7350, token-file = "%s" }
                                belay.alerts.webhook = "https://chat.example/hooks/T0K3N"
                                belay.fencing.agents.alpha.options { community = private99 }
                                """
                                        .formatted(tokenFile)));
        var json =
                redactor.json(
                        Mappers.PLAIN.readTree(
                                "[{\"name\": \"web\", \"cloudInit\": {\"userData\": \"#!/bin/sh\\nchpasswd hunter22\"}}]"));
        var log =
                redactor.text(
                        "sharedtoken12345 https://chat.example/hooks/T0K3N private99 chpasswd hunter22 smtp://ada:pw4@mail Bearer abc9 alpha is up");

        assertThat(settings + json + log)
                .contains("belay.http.port = 7350", tokenFile.toString(), "\"web\"", "alpha is up")
                .doesNotContain(
                        "commented77",
                        "sharedtoken12345",
                        "T0K3N",
                        "private99",
                        "hunter22",
                        "pw4",
                        "abc9");
    }
}
