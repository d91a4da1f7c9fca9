package dev.belay.tls;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SelfSignedCertificateTest {
    private static final Instant NOW = Instant.parse("2026-12-01T12:00:00Z");

    @TempDir private Path folder;

    private Fingerprint after(Duration time) throws IOException {
        return SelfSignedCertificate.in(folder, "alpha", "10.0.0.11", NOW.plus(time)).fingerprint();
    }

    @Test
    void itStaysTheSameUntilAYearBeforeItsEnd() throws IOException {
        var first = after(Duration.ZERO);

        assertThat(after(Duration.ofDays(3200))).isEqualTo(first);
        assertThat(after(Duration.ofDays(3300))).isNotEqualTo(first);
    }

    @Test
    void onlyTheNodeReadsItsKey() throws IOException {
        after(Duration.ZERO);

        assertThat(
                        PosixFilePermissions.toString(
                                Files.getPosixFilePermissions(folder.resolve("endpoint.p12"))))
                .isEqualTo("rw-------");
    }

    /** Programs on other machines name it as the one to trust. */
    @Test
    void othersGetTheCertificateWithoutItsKey() throws IOException, CertificateException {
        var own = after(Duration.ZERO);

        try (var in = Files.newInputStream(folder.resolve("endpoint.pem"))) {
            assertThat(CertificateFactory.getInstance("X.509").generateCertificates(in))
                    .singleElement()
                    .satisfies(one -> assertThat(Fingerprint.of(one)).isEqualTo(own));
        }
    }

    @Test
    void aDamagedOneIsMadeAnew() throws IOException {
        var first = after(Duration.ZERO);
        Files.writeString(folder.resolve("endpoint.p12"), "damaged");

        assertThat(after(Duration.ZERO)).isNotEqualTo(first);
    }

    @Test
    void aFingerprintIsReadHoweverItIsTyped() throws IOException {
        var first = after(Duration.ZERO);

        assertThat(Fingerprint.typed(" " + first.toString().toUpperCase(java.util.Locale.ROOT)))
                .isEqualTo(first);
        assertThat(first.toString()).matches("([a-z0-9]{4}-)+[a-z0-9]{1,4}");
    }
}
