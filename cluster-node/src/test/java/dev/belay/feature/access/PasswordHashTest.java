package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.access.SecretHash;
import dev.belay.http.ProblemException;
import java.util.Base64;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PasswordHashTest {
    private static final String PASSWORD = "correct horse";

    /** Written by release 0.3.0. */
    private static final String LEGACY_HASH =
            "Lp1T8txWv5nMcFt5BeMNzA==$HTNXm/xuysC+9ag9DzDhnNHwOhkh2863xxb82082VLo=";

    /** This hash differs from Belay's defaults in cost, salt length and hash length. */
    private static final String LIBARGON2_HASH =
            "$argon2id$v=19$m=64,t=3,p=2$ZXhhbXBsZSBzYWx0$867k7Hwl1dIlVInK3PS6FYktgf9EyRFv";

    private static byte[] legacySalt() {
        return Base64.getDecoder().decode(LEGACY_HASH.substring(0, LEGACY_HASH.indexOf('$')));
    }

    @Test
    void writesStandardArgon2Format() {
        assertThat(PasswordHash.hashAndEncode(PASSWORD, legacySalt()))
                .isEqualTo("$argon2id$v=19$m=19456,t=2,p=1$" + LEGACY_HASH.replace("=", ""));
    }

    @ParameterizedTest
    @ValueSource(strings = {LEGACY_HASH, LIBARGON2_HASH})
    void verifiesHashWithItsStoredCost(String encodedHash) {
        var hash = PasswordHash.parse(encodedHash).orElseThrow();

        assertThat(hash.matches(PASSWORD)).isTrue();
        assertThat(hash.matches(PASSWORD + "s")).isFalse();
    }

    @ParameterizedTest
    @CsvSource({
        "49152,10,4,true",
        "8,1,1,true",
        "49153,1,1,false",
        "64,11,1,false",
        "64,1,5,false",
        "15,1,2,false",
        "64,0,1,false",
        "64,1,0,false",
        "4294967360,1,1,false"
    })
    void acceptsOnlyCostWithinLimits(
            long memoryKiB, int iterations, int lanes, boolean isAccepted) {
        var text =
                LIBARGON2_HASH.replace(
                        "m=64,t=3,p=2", "m=%s,t=%s,p=%s".formatted(memoryKiB, iterations, lanes));

        assertThat(PasswordHash.parse(text).isPresent()).isEqualTo(isAccepted);
    }

    @Test
    void hashWithAddedOrRemovedCharacterNeverMatches() {
        var random = new Random(1);
        for (int i = 0; i < 300; i++) {
            var text = new StringBuilder(LIBARGON2_HASH);
            int index = random.nextInt(text.length());
            if (random.nextBoolean()) {
                text.deleteCharAt(index);
            } else {
                text.insert(index, (char) random.nextInt(128));
            }
            assertThat(PasswordHash.parse(text.toString()).filter(hash -> hash.matches(PASSWORD)))
                    .as("%s", text)
                    .isEmpty();
        }
    }

    @Test
    void malformedHashFailsLogin() {
        var outcome =
                PasswordLimit.waitOut(
                        () -> {
                            try {
                                return Passwords.verify("", Optional.of(new SecretHash("$")))
                                        ? "accepted"
                                        : "refused";
                            } catch (ProblemException e) {
                                return e.problem().detail();
                            }
                        },
                        text -> text);

        assertThat(outcome).isEqualTo("refused");
    }
}
