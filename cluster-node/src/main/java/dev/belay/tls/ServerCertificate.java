package dev.belay.tls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.decision.status.ValidityPeriod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Optional;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.apache.pekko.pki.pem.DERPrivateKeyLoader;
import org.apache.pekko.pki.pem.PEMDecoder;
import org.apache.pekko.pki.pem.PEMLoadingException;

/** Loads the API server's TLS certificate and private key from PEM files. */
public final class ServerCertificate {
    private ServerCertificate() {}

    /**
     * Creates a server-side TLS context.
     *
     * @param certificateFile a file with the server's certificate, followed by any intermediate
     *     certificates
     * @throws IllegalArgumentException if a file is malformed or the key does not match the
     *     certificate
     */
    public static SSLContext loadSslContext(Path certificateFile, Path keyFile) throws IOException {
        var chain = readChain(certificateFile);
        var publicKey = chain[0].getPublicKey();
        var privateKey = readPrivateKey(keyFile, publicKey.getAlgorithm());
        try {
            if (!isMatchingPair(privateKey, publicKey)) {
                throw new IllegalArgumentException(
                        "the first certificate in %s does not match the key in %s"
                                .formatted(certificateFile, keyFile));
            }
            var store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            store.setKeyEntry("endpoint", privateKey, new char[0], chain);
            return createContext(store);
        } catch (GeneralSecurityException e) {
            throw new IllegalArgumentException(
                    "cannot load the certificate %s with the key %s: %s"
                            .formatted(certificateFile, keyFile, e.getMessage()),
                    e);
        }
    }

    /** Creates a server-side TLS context from a key store that has no password. */
    static SSLContext createContext(KeyStore store) throws GeneralSecurityException {
        var keyManagers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keyManagers.init(store, new char[0]);
        var context = SSLContext.getInstance("TLS");
        context.init(keyManagers.getKeyManagers(), null, null);
        return context;
    }

    /**
     * Returns the validity period of the file's first certificate, or empty if the file cannot be
     * read.
     */
    public static Optional<ValidityPeriod> validity(Path file) {
        try {
            return Optional.of(validity(readChain(file)[0]));
        } catch (IOException | IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    static ValidityPeriod validity(Certificate certificate) {
        var x509 = (X509Certificate) certificate;
        return new ValidityPeriod(x509.getNotBefore().toInstant(), x509.getNotAfter().toInstant());
    }

    private static Certificate[] readChain(Path file) throws IOException {
        try (var in = Files.newInputStream(file)) {
            var certificates = CertificateFactory.getInstance("X.509").generateCertificates(in);
            if (!certificates.isEmpty()) {
                return certificates.toArray(Certificate[]::new);
            }
        } catch (GeneralSecurityException _) {
            // Reported by the exception below.
        }
        throw new IllegalArgumentException("no PEM certificate found in %s".formatted(file));
    }

    private static PrivateKey readPrivateKey(Path file, String algorithm) throws IOException {
        var text = new String(Files.readAllBytes(file), ISO_8859_1);
        try {
            var pem = PEMDecoder.decode(text);
            // Decode PKCS #8 keys directly, because Pekko's loader assumes that they are all RSA
            // keys.
            return pem.label().equals("PRIVATE KEY")
                    ? KeyFactory.getInstance(algorithm)
                            .generatePrivate(new PKCS8EncodedKeySpec(pem.bytes()))
                    : DERPrivateKeyLoader.load(pem);
        } catch (PEMLoadingException | GeneralSecurityException e) {
            throw new IllegalArgumentException(
                    "no unencrypted PEM private key for the certificate found in %s (%s). If the key is encrypted or in another format, convert it: openssl pkcs8 -topk8 -nocrypt -in %1$s"
                            .formatted(file, e.getMessage()),
                    e);
        }
    }

    /** With mismatched keys, every handshake would fail with an obscure error. */
    private static boolean isMatchingPair(PrivateKey privateKey, PublicKey publicKey)
            throws GeneralSecurityException {
        var signature =
                Signature.getInstance(
                        switch (publicKey.getAlgorithm()) {
                            case "RSA" -> "SHA256withRSA";
                            case "EC" -> "SHA256withECDSA";
                            case String other -> other;
                        });
        var data = new byte[] {1};
        signature.initSign(privateKey);
        signature.update(data);
        var signatureBytes = signature.sign();
        signature.initVerify(publicKey);
        signature.update(data);
        return signature.verify(signatureBytes);
    }
}
