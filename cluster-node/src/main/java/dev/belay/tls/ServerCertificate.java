package dev.belay.tls;

import dev.belay.decision.status.ValidityPeriod;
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
     * @param certificateFile the server's first, then those that lead to its CA
     * @throws IllegalArgumentException they are no such files, or do not belong together
     */
    public static SSLContext read(Path certificateFile, Path keyFile) throws IOException {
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

    /**
     * @param store has no password
     */
    static SSLContext createContext(KeyStore store) throws GeneralSecurityException {
        var keyManagers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keyManagers.init(store, new char[0]);
        var context = SSLContext.getInstance("TLS");
        context.init(keyManagers.getKeyManagers(), null, null);
        return context;
    }

    /**
     * Returns the validity period of the first certificate in a file; empty if it cannot be read.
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
            // The exception below tells it.
        }
        throw new IllegalArgumentException("no PEM certificate found in %s".formatted(file));
    }

    private static PrivateKey readPrivateKey(Path file, String algorithm) throws IOException {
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
