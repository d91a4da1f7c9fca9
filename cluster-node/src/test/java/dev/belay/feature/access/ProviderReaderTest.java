package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProviderReaderTest {
    @ParameterizedTest
    @CsvSource({"metrics, groups[0].role", "admin, groups[0].vms"})
    void refusedPermissionsNameTheFieldToCorrect(String role, String field) {
        var body =
                HttpEntities.create(
                        ContentTypes.APPLICATION_JSON,
                        """
                        {"issuer": "https://login.example.org", "clientId": "belay",
                         "groups": [{"group": "it", "role": "%s", "vms": ["web*"]}]}
                        """
                                .formatted(role));

        assertThatThrownBy(() ->
                        RequestBody.read(
                                body,
                                "a provider",
                                fields -> ProviderReader.read("sso", Optional.empty(), fields)))
                .isInstanceOf(ProblemException.class)
                .hasMessageStartingWith(field + ": ");
    }
}
