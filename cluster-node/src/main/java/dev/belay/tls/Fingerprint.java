package dev.belay.tls;

import dev.belay.os.Sha256;
import java.math.BigInteger;
import java.security.cert.Certificate;
import java.security.cert.CertificateEncodingException;
import java.util.Arrays;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * Tells a certificate from all others, and is short enough for people to compare. Nobody can make
 * another certificate with the same one.
 *
 * @param value of SHA-256, its first half
 */
public record Fingerprint(String value) {
    private static final int HASH_BYTES = 16;
    private static final Pattern GROUP_OF_FOUR = Pattern.compile("(....)(?!$)");

    public static Fingerprint of(Certificate certificate) {
        try {
            var hash = Sha256.newDigest().digest(certificate.getEncoded());
            return new Fingerprint(
                    new BigInteger(1, Arrays.copyOf(hash, HASH_BYTES)).toString(Character.MAX_RADIX));
        } catch (CertificateEncodingException e) {
            throw new IllegalStateException(
                    "Cannot compute the certificate's SHA-256 fingerprint", e);
        }
    }

    /** Reads it however somebody has typed it. */
    public static Fingerprint parse(String text) {
        return new Fingerprint(text.replace("-", "").strip().toLowerCase(Locale.ROOT));
    }

    @Override
    public String toString() {
        return hyphenate(value);
    }

    /** Groups of four are easier to compare and to type. */
    public static String hyphenate(String text) {
        return GROUP_OF_FOUR.matcher(text).replaceAll("$1-");
    }
}
