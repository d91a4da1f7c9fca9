package dev.belay.feature.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.MessageDigest;
import java.util.Base64;
import java.util.Optional;
import java.util.regex.Pattern;
import org.bouncycastle.crypto.generators.Argon2BytesGenerator;
import org.bouncycastle.crypto.params.Argon2Parameters;

/**
 * An Argon2id hash with its salt and cost. It is stored either in the standard PHC (Password
 * Hashing Competition) string format or in the legacy format {@code salt$hash}.
 */
final class PasswordHash {
    static final int SALT_BYTES = 16;
    private static final int HASH_BYTES = 32;

    /** The cost of new hashes. A later release may increase it, up to {@link #MAX_COST}. */
    private static final Cost CURRENT_COST = new Cost(19 * 1024, 2, 1);

    /** This value must never change, because the legacy format does not store its cost. */
    private static final Cost LEGACY_COST = new Cost(19 * 1024, 2, 1);

    /**
     * Limits the cost of stored hashes, so that verifying a password cannot exhaust the heap or
     * stall other logins.
     */
    private static final Cost MAX_COST = new Cost(48 * 1024, 10, 4);

    private static final Pattern PHC_FORMAT =
            Pattern.compile(
                    "\\$argon2id\\$v=19\\$m=([1-9]\\d{0,8}),t=([1-9]\\d{0,8}),p=([1-9]\\d{0,2})\\$([A-Za-z0-9+/]{11,64})\\$([A-Za-z0-9+/]{22,86})");
    private static final Pattern LEGACY_FORMAT =
            Pattern.compile("([A-Za-z0-9+/]{22})==\\$([A-Za-z0-9+/]{43})=");

    /**
     * A placeholder for a missing hash. Checking a password against it takes as long as a real
     * check, so timing does not reveal that the hash is missing.
     */
    static final PasswordHash DUMMY =
            new PasswordHash(CURRENT_COST, new byte[SALT_BYTES], new byte[HASH_BYTES]);

    private record Cost(int memoryKiB, int iterations, int lanes) {
        boolean isSupported() {
            return memoryKiB >= 8 * lanes
                    && memoryKiB <= MAX_COST.memoryKiB()
                    && iterations <= MAX_COST.iterations()
                    && lanes <= MAX_COST.lanes();
        }
    }

    private final Cost cost;
    private final byte[] salt;
    private final byte[] hash;

    private PasswordHash(Cost cost, byte[] salt, byte[] hash) {
        this.cost = cost;
        this.salt = salt;
        this.hash = hash;
    }

    /** Hashes a password, and returns the hash as a PHC string. */
    static String hashAndEncode(String password, byte[] salt) {
        var unpadded = Base64.getEncoder().withoutPadding();
        return "$argon2id$v=19$m=%s,t=%s,p=%s$%s$%s"
                .formatted(
                        CURRENT_COST.memoryKiB(),
                        CURRENT_COST.iterations(),
                        CURRENT_COST.lanes(),
                        unpadded.encodeToString(salt),
                        unpadded.encodeToString(
                                computeHash(password, salt, CURRENT_COST, HASH_BYTES)));
    }

    /** Returns empty if the text is malformed or its cost is out of bounds. */
    static Optional<PasswordHash> parse(String text) {
        var legacy = LEGACY_FORMAT.matcher(text);
        if (legacy.matches()) {
            return decode(LEGACY_COST, legacy.group(1), legacy.group(2));
        }
        var phc = PHC_FORMAT.matcher(text);
        if (!phc.matches()) {
            return Optional.empty();
        }
        var cost =
                new Cost(
                        Integer.parseInt(phc.group(1)),
                        Integer.parseInt(phc.group(2)),
                        Integer.parseInt(phc.group(3)));
        return cost.isSupported() ? decode(cost, phc.group(4), phc.group(5)) : Optional.empty();
    }

    private static Optional<PasswordHash> decode(Cost cost, String salt, String hash) {
        var base64 = Base64.getDecoder();
        try {
            return Optional.of(new PasswordHash(cost, base64.decode(salt), base64.decode(hash)));
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    boolean matches(String password) {
        return MessageDigest.isEqual(computeHash(password, salt, cost, hash.length), hash);
    }

    private static byte[] computeHash(String password, byte[] salt, Cost cost, int length) {
        var generator = new Argon2BytesGenerator();
        generator.init(
                new Argon2Parameters.Builder(Argon2Parameters.ARGON2_id)
                        .withVersion(Argon2Parameters.ARGON2_VERSION_13)
                        .withMemoryAsKB(cost.memoryKiB())
                        .withIterations(cost.iterations())
                        .withParallelism(cost.lanes())
                        .withSalt(salt)
                        .build());
        var hash = new byte[length];
        generator.generateBytes(password.getBytes(UTF_8), hash);
        return hash;
    }
}
