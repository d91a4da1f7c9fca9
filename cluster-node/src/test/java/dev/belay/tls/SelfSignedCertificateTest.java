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

    @TempDir private Path directory;

    /**
     * Returns the fingerprint of the certificate that is in use once the given time has elapsed.
     */
    private Fingerprint loadOrCreateAfter(Duration elapsed) throws IOException {
        return SelfSignedCertificate.loadOrCreate(
                        directory, "alpha", "10.0.0.11", NOW.plus(elapsed))
                .fingerprint();
    }

    /** The certificate is valid for ten years. */
    @Test
    void reusesCertificateUntilOneYearBeforeExpiry() throws IOException {
        var originalFingerprint = loadOrCreateAfter(Duration.ZERO);

        assertThat(loadOrCreateAfter(Duration.ofDays(3200))).isEqualTo(originalFingerprint);
        assertThat(loadOrCreateAfter(Duration.ofDays(3300))).isNotEqualTo(originalFingerprint);
    }

    @Test
    void keyStoreIsReadableOnlyByOwner() throws IOException {
        loadOrCreateAfter(Duration.ZERO);

        assertThat(
                        PosixFilePermissions.toString(
                                Files.getPosixFilePermissions(directory.resolve("endpoint.p12"))))
                .isEqualTo("rw-------");
    }

    /** Clients on other machines use the PEM file as their trusted certificate. */
    @Test
    void exportsCertificateAsPemWithoutKey() throws IOException, CertificateException {
        var fingerprint = loadOrCreateAfter(Duration.ZERO);

        try (var in = Files.newInputStream(directory.resolve("endpoint.pem"))) {
            assertThat(CertificateFactory.getInstance("X.509").generateCertificates(in))
                    .singleElement()
                    .satisfies(certificate ->
                            assertThat(Fingerprint.of(certificate)).isEqualTo(fingerprint));
        }
    }

    @Test
    void regeneratesDamagedCertificate() throws IOException {
        var originalFingerprint = loadOrCreateAfter(Duration.ZERO);
        Files.writeString(directory.resolve("endpoint.p12"), "damaged");

        assertThat(loadOrCreateAfter(Duration.ZERO)).isNotEqualTo(originalFingerprint);
    }

    @Test
    void parsesFingerprintIgnoringCaseAndWhitespace() throws IOException {
        var fingerprint = loadOrCreateAfter(Duration.ZERO);

        assertThat(
                        Fingerprint.parse(
                                " " + fingerprint.toString().toUpperCase(java.util.Locale.ROOT)))
                .isEqualTo(fingerprint);
        assertThat(fingerprint.toString()).matches("([a-z0-9]{4}-)+[a-z0-9]{1,4}");
    }
}
