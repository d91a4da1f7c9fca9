package dev.belay.tls;

import dev.belay.os.Sha256;
import java.math.BigInteger;
import java.security.cert.Certificate;
import java.security.cert.CertificateEncodingException;
import java.util.Arrays;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * A hash that securely identifies a certificate and is short enough to compare by eye.
 *
 * @param value the first 128 bits of the certificate's SHA-256 hash, in base 36
 */
public record Fingerprint(String value) {
    private static final int HASH_PREFIX_BYTES = 16;
    private static final Pattern GROUP_OF_FOUR = Pattern.compile("(....)(?!$)");

    public static Fingerprint of(Certificate certificate) {
        try {
            var hash = Sha256.newDigest().digest(certificate.getEncoded());
            return new Fingerprint(
                    new BigInteger(1, Arrays.copyOf(hash, HASH_PREFIX_BYTES))
                            .toString(Character.MAX_RADIX));
        } catch (CertificateEncodingException e) {
            throw new IllegalStateException(
                    "Cannot compute the certificate's SHA-256 fingerprint", e);
        }
    }

    /** Parses user input, ignoring case, hyphens and surrounding whitespace. */
    public static Fingerprint parse(String text) {
        return new Fingerprint(text.replace("-", "").strip().toLowerCase(Locale.ROOT));
    }

    @Override
    public String toString() {
        return hyphenate(value);
    }

    /** Splits text into groups of four characters, which are easier to compare and type. */
    public static String hyphenate(String text) {
        return GROUP_OF_FOUR.matcher(text).replaceAll("$1-");
    }
}
