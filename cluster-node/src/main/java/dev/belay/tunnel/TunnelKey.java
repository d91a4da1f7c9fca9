package dev.belay.tunnel;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.SecureRandom;
import java.security.spec.NamedParameterSpec;
import java.security.spec.XECPrivateKeySpec;
import java.security.spec.XECPublicKeySpec;
import java.util.Base64;
import java.util.HexFormat;
import java.util.regex.Pattern;
import javax.crypto.KeyAgreement;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * A node's X25519 key pair for WireGuard. The private key never leaves the node and never appears
 * in messages or logs.
 */
public final class TunnelKey {
    private static final int KEY_BYTES = 32;

    /** A key agreement between the private key and this point yields the public key. */
    private static final BigInteger BASE_POINT = BigInteger.valueOf(9);

    private static final Pattern BASE64_KEY = Pattern.compile("[A-Za-z0-9+/]{43}=");

    private final byte[] privateKeyBytes;

    private TunnelKey(byte[] privateKeyBytes) {
        this.privateKeyBytes = privateKeyBytes;
    }

    static boolean isValidKey(String text) {
        return BASE64_KEY.matcher(text).matches();
    }

    public static TunnelKey random() {
        var privateKeyBytes = new byte[KEY_BYTES];
        new SecureRandom().nextBytes(privateKeyBytes);
        // Clamp the key as X25519 requires.
        privateKeyBytes[0] &= (byte) 0xf8;
        privateKeyBytes[KEY_BYTES - 1] = (byte) ((privateKeyBytes[KEY_BYTES - 1] & 0x7f) | 0x40);
        return new TunnelKey(privateKeyBytes);
    }

    public static TunnelKey loadOrCreate(Path file) throws IOException {
        if (Files.exists(file)) {
            var text = Files.readString(file).strip();
            if (!isValidKey(text)) {
                throw new IOException(
                        "%s does not contain a valid key. Delete it so that the node generates a new one"
                                .formatted(file));
            }
            return new TunnelKey(Base64.getDecoder().decode(text));
        }
        var key = random();
        key.write(file);
        return key;
    }

    /** Writes the private key to a file that only its owner can read. */
    public void write(Path file) throws IOException {
        var directory = file.toAbsolutePath().getParent();
        Files.createDirectories(directory);
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
        DurableFile.writeSecret(file, (privateKey() + "\n").getBytes(UTF_8));
    }

    /** Returns the private key in Base64. It must be passed only to WireGuard. */
    String privateKey() {
        return Base64.getEncoder().encodeToString(privateKeyBytes);
    }

    /** Returns the Base64-encoded public key. */
    public String publicKey() {
        return Base64.getEncoder().encodeToString(agree(BASE_POINT));
    }

    /** Returns a value that only this key's owner and the peer can compute. */
    public String proofFor(String peerKey, String statement) {
        var point = Base64.getDecoder().decode(peerKey);
        var bigEndian = new byte[KEY_BYTES];
        for (int i = 0; i < KEY_BYTES; i++) {
            bigEndian[i] = point[KEY_BYTES - 1 - i];
        }
        try {
            var mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(agree(new BigInteger(1, bigEndian)), "HmacSHA256"));
            return HexFormat.of().formatHex(mac.doFinal(statement.getBytes(UTF_8)));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support HMAC", e);
        }
    }

    private byte[] agree(BigInteger point) {
        try {
            var curve = NamedParameterSpec.X25519;
            var keyFactory = KeyFactory.getInstance("X25519");
            var agreement = KeyAgreement.getInstance("X25519");
            agreement.init(
                    keyFactory.generatePrivate(new XECPrivateKeySpec(curve, privateKeyBytes)));
            agreement.doPhase(keyFactory.generatePublic(new XECPublicKeySpec(curve, point)), true);
            return agreement.generateSecret();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support X25519", e);
        }
    }
}
