package dev.belay.tls;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Optional;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;

/**
 * Creates client-side TLS contexts that trust either a set of CAs or a single pinned certificate.
 */
public final class ClientTls {
    private static final int TIMEOUT_MILLIS = 10_000;

    private ClientTls() {}

    /**
     * Returns a context that trusts the certificates in a PEM file. If no file is given, it trusts
     * the operating system's CA bundle. If that bundle is missing too, it uses the JDK's defaults.
     *
     * @throws IllegalStateException if the certificates cannot be loaded
     */
    public static SSLContext fromCaFile(Optional<Path> file) {
        var caFile = file.or(ClientTls::findSystemCaBundle);
        try {
            return caFile.isPresent() ? createContext(caFile.get()) : SSLContext.getDefault();
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException(
                    "Cannot load trusted certificates from %s: %s"
                            .formatted(caFile.map(Path::toString).orElse("the JDK"), e));
        }
    }

    public static SSLContext systemDefault() {
        return fromCaFile(Optional.empty());
    }

    /**
     * Returns a context that trusts only the certificate with this fingerprint. The host name is
     * not verified.
     */
    public static SSLContext pinnedTo(Fingerprint fingerprint) {
        return pinnedOrTrustingAll(Optional.of(fingerprint));
    }

    /** Works like {@link #pinnedTo}, but trusts any certificate if no fingerprint is given. */
    public static SSLContext pinnedOrTrustingAll(Optional<Fingerprint> fingerprint) {
        return createContext(new PinningTrustManager(fingerprint));
    }

    /**
     * Connects to a node and returns the fingerprint of its certificate, or empty if the given
     * context already trusts the certificate.
     */
    public static Optional<Fingerprint> findUntrustedFingerprint(URI node, SSLContext sslContext)
            throws IOException {
        try {
            handshake(node, sslContext);
            return Optional.empty();
        } catch (SSLHandshakeException _) {
            var acceptAll = new PinningTrustManager(Optional.empty());
            handshake(node, createContext(acceptAll));
            return acceptAll.presentedFingerprint();
        }
    }

    private static void handshake(URI node, SSLContext sslContext) throws IOException {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(node.getHost(), node.getPort()), TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            var tlsSocket =
                    (SSLSocket)
                            sslContext
                                    .getSocketFactory()
                                    .createSocket(socket, node.getHost(), node.getPort(), true);
            var parameters = tlsSocket.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            tlsSocket.setSSLParameters(parameters);
            tlsSocket.startHandshake();
        }
    }

    private static SSLContext createContext(PinningTrustManager trustManager) {
        try {
            var context = SSLContext.getInstance("TLS");
            context.init(null, new TrustManager[] {trustManager}, null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("TLS is not available in this Java runtime", e);
        }
    }

    private static final class PinningTrustManager extends X509ExtendedTrustManager {
        private final Optional<Fingerprint> expected;
        private Optional<Fingerprint> presentedFingerprint = Optional.empty();

        PinningTrustManager(Optional<Fingerprint> expected) {
            this.expected = expected;
        }

        Optional<Fingerprint> presentedFingerprint() {
            return presentedFingerprint;
        }

        private void checkFingerprint(X509Certificate[] chain) throws CertificateException {
            var actual = Fingerprint.of(chain[0]);
            presentedFingerprint = Optional.of(actual);
            if (expected.filter(pinned -> !pinned.equals(actual)).isPresent()) {
                throw new CertificateException(
                        "fingerprint mismatch: the node presented " + actual);
            }
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
                throws CertificateException {
            checkFingerprint(chain);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
                throws CertificateException {
            checkFingerprint(chain);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType)
                throws CertificateException {
            checkFingerprint(chain);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
                throws CertificateException {
            throw new CertificateException("Client certificates are not supported");
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
                throws CertificateException {
            throw new CertificateException("Client certificates are not supported");
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType)
                throws CertificateException {
            throw new CertificateException("Client certificates are not supported");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }

    private static SSLContext createContext(Path file)
            throws GeneralSecurityException, IOException {
        try (var in = Files.newInputStream(file)) {
            return createContext(in);
        }
    }

    private static SSLContext createContext(InputStream pem)
            throws GeneralSecurityException, IOException {
        var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(loadTrustStore(pem));
        var context = SSLContext.getInstance("TLS");
        context.init(null, factory.getTrustManagers(), null);
        return context;
    }

    private static Optional<Path> findSystemCaBundle() {
        return Stream.of("/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt")
                .map(Path::of)
                .filter(Files::isReadable)
                .findFirst();
    }

    private static KeyStore loadTrustStore(InputStream pem)
            throws GeneralSecurityException, IOException {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(pem)) {
            store.setCertificateEntry(String.valueOf(store.size()), certificate);
        }
        if (store.size() == 0) {
            throw new CertificateException("no certificates found");
        }
        return store;
    }

    /** Returns a context that trusts only the certificates in this PEM text. */
    public static SSLContext trustingOnly(String pem) throws GeneralSecurityException, IOException {
        return createContext(new ByteArrayInputStream(pem.getBytes(StandardCharsets.US_ASCII)));
    }
}
