package dev.belay.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.regex.Pattern;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The secret that remote clients can use to authenticate. All nodes share it. */
public final class SharedToken {
    private static final Logger LOG = LoggerFactory.getLogger(SharedToken.class);

    /** Requires at least 16 characters, so that a token is hard to guess. */
    private static final Pattern TOKEN_PATTERN = Pattern.compile("[A-Za-z0-9._~+/-]{16,}=*");

    private static final String MAC_ALGORITHM = "HmacSHA256";

    private final byte[] secret;

    private SharedToken(String secret) {
        this.secret = secret.getBytes(UTF_8);
    }

    /**
     * Reads the token from a file.
     *
     * @throws IllegalArgumentException if the file is missing or contains no valid token; the
     *     message never includes the file's content
     */
    public static SharedToken read(Path file) throws IOException {
        if (!Files.exists(file)) {
            throw invalidFileError(file, "the file does not exist");
        }
        var secret = new String(Files.readAllBytes(file), ISO_8859_1).strip();
        if (!TOKEN_PATTERN.matcher(secret).matches()) {
            throw invalidFileError(
                    file, secret.isEmpty() ? "the file is empty" : "its content is invalid");
        }
        if (Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ)) {
            LOG.warn("token file {} is world-readable; run: chmod o-r {}", file, file);
        }
        return new SharedToken(secret);
    }

    private static IllegalArgumentException invalidFileError(Path file, String reason) {
        return new IllegalArgumentException(
                "%s must contain a single token of at least 16 letters and digits, but %s. All nodes share the same token, so copy it from another node. On the first node, the packaged service generates it at startup, or you can run: (umask 077; openssl rand -hex 32 > %1$s)"
                        .formatted(file, reason));
    }

    /** Compares the candidate with the token in constant time, to prevent timing attacks. */
    boolean matches(String candidate) {
        return MessageDigest.isEqual(candidate.getBytes(UTF_8), secret);
    }

    /** Returns a signature that every node with this token can verify. */
    String sign(String text) {
        try {
            var mac = Mac.getInstance(MAC_ALGORITHM);
            mac.init(new SecretKeySpec(secret, MAC_ALGORITHM));
            return HexFormat.of().formatHex(mac.doFinal(text.getBytes(UTF_8)));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("This JDK does not support " + MAC_ALGORITHM, e);
        }
    }
}
