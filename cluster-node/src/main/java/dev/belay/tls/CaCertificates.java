package dev.belay.tls;

import dev.belay.input.FieldReader;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.Optional;

/**
 * Reads the field {@code caCertificate}, which replaces the system's certificate authorities for
 * one server.
 */
public final class CaCertificates {
    private static final int MAX_LENGTH = 16_384;

    private CaCertificates() {}

    public static Optional<String> read(FieldReader fields) {
        var pem = fields.multilineText("caCertificate", MAX_LENGTH).map(String::strip);
        try {
            if (pem.isPresent()) {
                var _ = ClientTls.trustingOnly(pem.get());
            }
        } catch (GeneralSecurityException | IOException _) {
            fields.addError("caCertificate", "expected a certificate in PEM format");
        }
        return pem;
    }
}
