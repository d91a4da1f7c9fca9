package dev.belay.backup;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ResticCredentialsTest {
    @Test
    void acceptsShellAndWindowsSyntax() throws IOException {
        var text =
                "\uFEFF# keys\r\nexport RESTIC_PASSWORD='a b=#$c'\r\n\r\nAWS_ACCESS_KEY_ID = key\r\n";

        assertThat(ResticCredentials.parse(text, "file"))
                .isEqualTo(Map.of("RESTIC_PASSWORD", "a b=#$c", "AWS_ACCESS_KEY_ID", "key"));
    }

    @Test
    void quotedValuesAreReadUnchanged() throws IOException {
        var random = new Random(79);
        for (int round = 0; round < 500; round++) {
            var password =
                    random.ints(random.nextInt(30), ' ', '~')
                            .mapToObj(Character::toString)
                            .collect(joining());
            assertThat(ResticCredentials.parse("RESTIC_PASSWORD='" + password + "'", "file"))
                    .containsEntry("RESTIC_PASSWORD", password);
        }
    }

    @Test
    void loginOfRestServerSurvivesAnyCharacters() {
        var random = new Random(109);
        for (int round = 0; round < 500; round++) {
            var password =
                    random.ints(random.nextInt(30), ' ', 'ÿ')
                            .mapToObj(Character::toString)
                            .collect(joining());
            var login = Map.of("RESTIC_REST_USERNAME", "belay", "RESTIC_REST_PASSWORD", password);

            var address =
                    URI.create(
                            ResticCredentials.withLogin(
                                            "rest:https://old@vault.example.com/a/", login)
                                    .replaceFirst("rest:", ""));

            assertThat(address)
                    .hasUserInfo("belay:" + password)
                    .hasHost("vault.example.com")
                    .hasPath("/a/");
            assertThat(ResticCredentials.withLogin("s3:https://s3.example.com/a", login))
                    .isEqualTo("s3:https://s3.example.com/a");
        }
    }

    @Test
    void errorNamesLineWithoutQuotingIt() {
        assertThatThrownBy(() -> ResticCredentials.parse("\nmy secret", "file"))
                .hasMessageContaining("Line 2")
                .hasMessageNotContaining("secret");
    }
}
