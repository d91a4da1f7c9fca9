package dev.belay.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KnownKeysTest {
    /** Every new setting must be registered in {@link KnownKeys}, or it is rejected as unknown. */
    @Test
    void knownKeysMatchDefaultsFile() {
        var defaults = ConfigFactory.parseResources("belay-defaults.conf").resolve();

        assertThat(
                        defaults.getConfig("belay").entrySet().stream()
                                .map(entry -> entry.getKey())
                                .filter(key -> !KnownKeys.isStructured(key))
                                .collect(Collectors.toSet()))
                .isEqualTo(KnownKeys.scalarKeys());
    }

    @Test
    void everyDefaultValueIsValid() {
        var defaults = ConfigFactory.parseResources("belay-defaults.conf").resolve();

        for (var key : KnownKeys.scalarKeys()) {
            assertThat(
                            KnownKeys.typeOf(key)
                                    .orElseThrow()
                                    .findError(defaults.getString("belay." + key)))
                    .as(key)
                    .isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "leases.duration, lease.duration",
        "http.tokenFile, http.token-file",
        "node.data_dir, node.data-dir",
        "memory-mib, server.memory-mib",
        "uplink, uplinks"
    })
    void suggestsCorrectionForMistypedKey(String mistypedKey, String expectedKey) {
        assertThat(KnownKeys.suggestionFor(mistypedKey)).contains("belay." + expectedKey);
    }
}
