package dev.belay.feature.access;

import dev.belay.decision.access.SecretHash;
import dev.belay.os.Sha256;
import dev.belay.tls.Fingerprint;
import java.math.BigInteger;
import java.security.SecureRandom;
import java.util.Locale;
import java.util.Optional;

/**
 * Generates and hashes random secrets. A secret consists of letters and digits, so that users can
 * paste it into a shell command.
 */
public final class Secrets {
    private static final int TOKEN_BITS = 256;
    private static final int SHORT_SECRET_BITS = 128;

    private static final SecureRandom RANDOM = new SecureRandom();

    /** A session that can move to another node is stored by the hash of its ticket. */
    private static final String MOVABLE_PREFIX = "m_";

    private static final String TICKET_PREFIX = "ticket ";

    private Secrets() {}

    static String newMovableToken() {
        return MOVABLE_PREFIX + newToken();
    }

    /**
     * Returns what a browser needs to move its session to another node. The ticket is not a token,
     * and reveals none.
     */
    static Optional<String> ticketOf(String token) {
        return Optional.of(token)
                .filter(_ -> token.startsWith(MOVABLE_PREFIX))
                .map(Secrets::hashToHex);
    }

    static SecretHash hashTicket(String ticket) {
        return new SecretHash(TICKET_PREFIX + hashToHex(ticket));
    }

    static String newToken() {
        return randomString(TOKEN_BITS);
    }

    /**
     * Returns a new invitation code, which is short and hyphenated because a user may have to type
     * it.
     */
    public static String newInvitationCode() {
        return Fingerprint.hyphenate(randomString(SHORT_SECRET_BITS));
    }

    public static String newJoinToken() {
        return randomString(SHORT_SECRET_BITS);
    }

    private static String randomString(int bits) {
        return new BigInteger(bits, RANDOM).toString(Character.MAX_RADIX);
    }

    /**
     * Returns the hash of an invitation code. The input is either the code alone or the whole line
     * that {@code belay user add} printed. If a dot and a certificate fingerprint follow the code,
     * they are ignored.
     */
    public static SecretHash hashInvitation(String input) {
        var line = input.strip();
        var code = line.substring(line.lastIndexOf(' ') + 1).replaceFirst("\\..*", "");
        return hashSecret(code.replace("-", "").toLowerCase(Locale.ROOT));
    }

    /**
     * Hashes a secret for storage. A fast hash suffices, because the secrets are too long for brute
     * force.
     */
    static SecretHash hashSecret(String secret) {
        return ticketOf(secret)
                .map(Secrets::hashTicket)
                .orElseGet(() -> new SecretHash(hashToHex(secret)));
    }

    /**
     * Returns the secret's SHA-256 in hex. The cluster log stores only this hash, so reading the
     * log reveals no secret.
     */
    public static String hashToHex(String secret) {
        return Sha256.hex(secret);
    }
}
