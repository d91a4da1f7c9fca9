package dev.belay.feature.access;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.eatthepath.otp.TimeBasedOneTimePasswordGenerator;
import dev.belay.decision.access.Secret;
import dev.belay.decision.access.SecretHash;
import io.nayuki.qrcodegen.QrCode;
import java.security.InvalidKeyException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.crypto.spec.SecretKeySpec;
import org.bouncycastle.util.encoders.Base32;

/** Creates and checks the keys and codes of authenticator apps, and recovery codes. */
final class OneTimeCodes {
    static final Pattern KEY = Pattern.compile("[A-Z2-7]{32}");

    private static final int KEY_BYTES = 20;
    private static final int RECOVERY_CODE_BYTES = 10;
    private static final int RECOVERY_CODE_COUNT = 10;

    /** Half of a SHA-256 keeps the codes of all users small enough for one message. */
    private static final int RECOVERY_HASH_LENGTH = 32;

    private static final Pattern APP_CODE = Pattern.compile("[0-9]{6}");
    private static final TimeBasedOneTimePasswordGenerator GENERATOR =
            new TimeBasedOneTimePasswordGenerator();
    private static final SecureRandom RANDOM = new SecureRandom();

    private OneTimeCodes() {}

    static Secret newKey() {
        return new Secret(randomBase32(KEY_BYTES));
    }

    static List<String> newRecoveryCodes() {
        return Stream.generate(() ->
                        randomBase32(RECOVERY_CODE_BYTES)
                                .toLowerCase(Locale.ROOT)
                                .replaceAll("(.{4})(?!$)", "$1-"))
                .limit(RECOVERY_CODE_COUNT)
                .toList();
    }

    private static String randomBase32(int length) {
        var bytes = new byte[length];
        RANDOM.nextBytes(bytes);
        return Base32.toBase32String(bytes);
    }

    static SecretHash hashRecoveryCode(String code) {
        return new SecretHash(
                Secrets.hashToHex(normalize(code)).substring(0, RECOVERY_HASH_LENGTH));
    }

    static boolean isFromApp(String code) {
        return APP_CODE.matcher(normalize(code)).matches();
    }

    private static String normalize(String code) {
        return code.replaceAll("[ -]", "").toLowerCase(Locale.ROOT);
    }

    /**
     * Returns the code's time step. The steps before and after this one also count, for clock
     * errors.
     */
    static Optional<Long> findStep(Secret key, String code, Instant now) {
        long current = now.getEpochSecond() / GENERATOR.getTimeStep().toSeconds();
        return Stream.of(current + 1, current, current - 1)
                .filter(step ->
                        MessageDigest.isEqual(
                                codeAt(key, step).getBytes(US_ASCII),
                                normalize(code).getBytes(US_ASCII)))
                .findFirst();
    }

    static String codeAt(Secret key, long step) {
        try {
            return GENERATOR.generateOneTimePasswordString(
                    new SecretKeySpec(Base32.decode(key.value()), GENERATOR.getAlgorithm()),
                    Instant.EPOCH.plus(GENERATOR.getTimeStep().multipliedBy(step)),
                    Locale.ROOT);
        } catch (InvalidKeyException e) {
            throw new IllegalStateException("HMAC takes any key", e);
        }
    }

    /** Returns the rows of a QR code, with 1 for a dark module, and without a border. */
    static List<String> qrCode(String text) {
        var code = QrCode.encodeText(text, QrCode.Ecc.LOW);
        return IntStream.range(0, code.size)
                .mapToObj(y ->
                        IntStream.range(0, code.size)
                                .mapToObj(x -> code.getModule(x, y) ? "1" : "0")
                                .collect(Collectors.joining()))
                .toList();
    }
}
