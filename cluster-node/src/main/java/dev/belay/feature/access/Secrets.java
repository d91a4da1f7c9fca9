package dev.belay.feature.access;

import dev.belay.decision.access.SecretHash;
import dev.belay.os.Sha256;
import dev.belay.tls.Fingerprint;
import java.math.BigInteger;
import java.security.SecureRandom;
import java.util.Locale;

/** Makes words that nobody guesses, of letters and digits, as people copy them into commands. */
public final class Secrets {
    private static final int TOKEN_BITS = 256;
    private static final int INVITATION_BITS = 128;

    private static final SecureRandom RANDOM = new SecureRandom();

    private Secrets() {}

    static String newToken() {
        return randomString(TOKEN_BITS);
    }

    /** Short, and in groups: somebody may have to type it. */
    public static String newInvitationCode() {
        return Fingerprint.hyphenate(randomString(INVITATION_BITS));
    }

    public static String newJoinToken() {
        return randomString(INVITATION_BITS);
    }

    private static String randomString(int bits) {
        return new BigInteger(bits, RANDOM).toString(Character.MAX_RADIX);
    }

    /**
     * Returns the secret of an invitation as somebody has typed or pasted it: alone, or at the end
     * of the line that {@code belay user add} printed. The certificate's fingerprint after the dot
     * is for the client, and no part of the secret.
     */
    public static SecretHash hashInvitation(String input) {
        var line = input.strip();
        var code = line.substring(line.lastIndexOf(' ') + 1).replaceFirst("\\..*", "");
        return secretHash(code.replace("-", "").toLowerCase(Locale.ROOT));
    }

    /** Nobody who reads it finds the word, which is too long to be tried out. */
    static SecretHash secretHash(String token) {
        return new SecretHash(hash(token));
    }

    /** The cluster log keeps only this hash, so reading the log reveals no token. */
    public static String hash(String token) {
        return Sha256.hex(token);
    }
}
