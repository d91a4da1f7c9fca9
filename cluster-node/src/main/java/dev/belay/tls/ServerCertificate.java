package dev.belay.tls;

import dev.belay.decision.status.Expiry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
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

/** Shows who the endpoint is: a certificate and its key, from PEM files. */
public final class ServerCertificate {
    private ServerCertificate() {}

    /**
     * @param certificate the server's first, then those that lead to its CA
     * @throws IllegalArgumentException they are no such files, or do not belong together
     */
    public static SSLContext read(Path certificate, Path key) throws IOException {
        var chain = chain(certificate);
        var certified = chain[0].getPublicKey();
        var secret = key(key, certified.getAlgorithm());
        try {
            if (!belongs(secret, certified)) {
                throw new IllegalArgumentException(
                        "the first certificate in %s does not match the key in %s"
                                .formatted(certificate, key));
            }
            var store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            store.setKeyEntry("endpoint", secret, new char[0], chain);
            return context(store);
        } catch (GeneralSecurityException e) {
            throw new IllegalArgumentException(
                    "cannot load the certificate %s with the key %s: %s"
                            .formatted(certificate, key, e.getMessage()),
                    e);
        }
    }

    /**
     * @param store has no password
     */
    static SSLContext context(KeyStore store) throws GeneralSecurityException {
        var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(store, new char[0]);
        var context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), null, null);
        return context;
    }

    /**
     * Returns the validity period of the first certificate in a file; empty if it cannot be read.
     */
    public static Optional<Expiry> validity(Path file) {
        try {
            return Optional.of(validity(chain(file)[0]));
        } catch (IOException | IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    static Expiry validity(Certificate certificate) {
        var x509 = (X509Certificate) certificate;
        return new Expiry(x509.getNotBefore().toInstant(), x509.getNotAfter().toInstant());
    }

    private static Certificate[] chain(Path file) throws IOException {
        try (var in = Files.newInputStream(file)) {
            var found = CertificateFactory.getInstance("X.509").generateCertificates(in);
            if (!found.isEmpty()) {
                return found.toArray(Certificate[]::new);
            }
        } catch (GeneralSecurityException _) {
            // The exception below tells it.
        }
        throw new IllegalArgumentException("no PEM certificate found in %s".formatted(file));
    }

    private static PrivateKey key(Path file, String algorithm) throws IOException {
        var text = new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1);
        try {
            var pem = PEMDecoder.decode(text);
            // Pekko takes every key of this form for RSA.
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

    /**
     * Whether key and certificate belong together. If they did not, no connection would ever come
     * about, and nobody be told why.
     */
    private static boolean belongs(PrivateKey key, PublicKey certified)
            throws GeneralSecurityException {
        var signature =
                Signature.getInstance(
                        switch (certified.getAlgorithm()) {
                            case "RSA" -> "SHA256withRSA";
                            case "EC" -> "SHA256withECDSA";
                            case String other -> other;
                        });
        var text = new byte[] {1};
        signature.initSign(key);
        signature.update(text);
        var signed = signature.sign();
        signature.initVerify(certified);
        signature.update(text);
        return signature.verify(signed);
    }
}
