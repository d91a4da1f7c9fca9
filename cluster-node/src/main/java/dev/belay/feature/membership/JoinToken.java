package dev.belay.feature.membership;

import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.HexFormat;

/** The word that lets a machine join the cluster, once. */
public final class JoinToken {
    static final int MOST = 60;

    private static final int BITS = 128;
    private static final SecureRandom RANDOM = new SecureRandom();

    private JoinToken() {}

    /** Letters and digits only, as people copy it into a command. */
    static String make() {
        return new BigInteger(1, random()).toString(Character.MAX_RADIX);
    }

    private static byte[] random() {
        var bytes = new byte[BITS / Byte.SIZE];
        RANDOM.nextBytes(bytes);
        return bytes;
    }

    /** What the journal keeps of a token: whoever reads that cannot join with it. */
    public static String hash(String token) {
        try {
            return HexFormat.of()
                    .formatHex(
                            MessageDigest.getInstance("SHA-256")
                                    .digest(token.getBytes(StandardCharsets.UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-256 is not available in this JDK", e);
        }
    }
}
