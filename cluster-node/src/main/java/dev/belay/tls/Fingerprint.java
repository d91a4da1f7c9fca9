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
 * @param letters of SHA-256, its first half
 */
public record Fingerprint(String letters) {
    private static final int BYTES = 16;
    private static final Pattern FOUR = Pattern.compile("(....)(?!$)");

    public static Fingerprint of(Certificate certificate) {
        try {
            var hash = Sha256.digest().digest(certificate.getEncoded());
            return new Fingerprint(
                    new BigInteger(1, Arrays.copyOf(hash, BYTES)).toString(Character.MAX_RADIX));
        } catch (CertificateEncodingException e) {
            throw new IllegalStateException(
                    "Cannot compute the certificate's SHA-256 fingerprint", e);
        }
    }

    /** Reads it however somebody has typed it. */
    public static Fingerprint typed(String text) {
        return new Fingerprint(text.replace("-", "").strip().toLowerCase(Locale.ROOT));
    }

    @Override
    public String toString() {
        return inGroups(letters);
    }

    /** Groups of four are easier to compare and to type. */
    public static String inGroups(String word) {
        return FOUR.matcher(word).replaceAll("$1-");
    }
}
