package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NativeDigestTest {
    @Test
    void hashesMatchThoseOfTheJdk() throws NoSuchAlgorithmException {
        var data = new byte[200_000];
        new Random(1).nextBytes(data);
        for (var algorithm : List.of("SHA-1", "SHA-256", "SHA-512")) {
            var digest = NativeDigest.of(algorithm);
            var jdkDigest = MessageDigest.getInstance(algorithm);
            for (int length : List.of(0, 1, 65_536, 199_993)) {
                digest.update(data, 7, length);
                jdkDigest.update(data, 7, length);
                assertThat(digest.digest()).isEqualTo(jdkDigest.digest());
            }
        }
    }
}
