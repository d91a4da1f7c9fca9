package dev.belay.tls;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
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

/** Whose certificates are trusted. */
public final class Trust {
    private static final int PATIENCE = 10_000; // ms

    private Trust() {}

    /**
     * @param file a PEM file; empty: whom the system trusts, as the JDK has a list of its own
     * @throws IllegalStateException if the certificates cannot be loaded
     */
    public static SSLContext in(Optional<Path> file) {
        var chosen = file.or(Trust::ofTheSystem);
        try {
            return chosen.isPresent() ? context(chosen.get()) : SSLContext.getDefault();
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException(
                    "Cannot load trusted certificates from %s: %s"
                            .formatted(chosen.map(Path::toString).orElse("the JDK"), e));
        }
    }

    /** Trusts whom the system trusts. */
    public static SSLContext ofThisMachine() {
        return in(Optional.empty());
    }

    /** Trusts this one certificate, whatever names it has. */
    public static SSLContext only(Fingerprint certificate) {
        return only(Optional.of(certificate));
    }

    /**
     * @param certificate empty: any
     */
    public static SSLContext only(Optional<Fingerprint> certificate) {
        return context(new TheOne(certificate));
    }

    /**
     * Looks whether a node shows a certificate that {@code trust} does not know.
     *
     * @return its fingerprint; empty: it is trusted
     */
    public static Optional<Fingerprint> unknown(URI node, SSLContext trust) throws IOException {
        try {
            shakeHands(node, trust);
            return Optional.empty();
        } catch (SSLHandshakeException _) {
            var any = new TheOne(Optional.empty());
            shakeHands(node, context(any));
            return any.seen();
        }
    }

    private static void shakeHands(URI node, SSLContext trust) throws IOException {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(node.getHost(), node.getPort()), PATIENCE);
            socket.setSoTimeout(PATIENCE);
            var secure =
                    (SSLSocket)
                            trust.getSocketFactory()
                                    .createSocket(socket, node.getHost(), node.getPort(), true);
            var parameters = secure.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            secure.setSSLParameters(parameters);
            secure.startHandshake();
        }
    }

    private static SSLContext context(TheOne trusted) {
        try {
            var context = SSLContext.getInstance("TLS");
            context.init(null, new TrustManager[] {trusted}, null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("TLS is not available in this Java runtime", e);
        }
    }

    /** Trusts the certificate with a fingerprint that somebody has compared, or any. */
    private static final class TheOne extends X509ExtendedTrustManager {
        private final Optional<Fingerprint> expected;
        private Optional<Fingerprint> seen = Optional.empty();

        TheOne(Optional<Fingerprint> expected) {
            this.expected = expected;
        }

        Optional<Fingerprint> seen() {
            return seen;
        }

        private void check(X509Certificate[] chain) throws CertificateException {
            var shown = Fingerprint.of(chain[0]);
            seen = Optional.of(shown);
            if (expected.filter(it -> !it.equals(shown)).isPresent()) {
                throw new CertificateException("fingerprint mismatch: the node presented " + shown);
            }
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
                throws CertificateException {
            check(chain);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            check(chain);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type)
                throws CertificateException {
            check(chain);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket)
                throws CertificateException {
            throw new CertificateException("Client certificates are not supported");
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            throw new CertificateException("Client certificates are not supported");
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type)
                throws CertificateException {
            throw new CertificateException("Client certificates are not supported");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }

    private static SSLContext context(Path file) throws GeneralSecurityException, IOException {
        var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store(file));
        var context = SSLContext.getInstance("TLS");
        context.init(null, factory.getTrustManagers(), null);
        return context;
    }

    /**
     * Finds the system's own list: first where Debian and its kin have it, then where Red Hat does.
     */
    private static Optional<Path> ofTheSystem() {
        return Stream.of("/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt")
                .map(Path::of)
                .filter(Files::isReadable)
                .findFirst();
    }

    private static KeyStore store(Path file) throws GeneralSecurityException, IOException {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (var in = Files.newInputStream(file)) {
            for (var certificate :
                    CertificateFactory.getInstance("X.509").generateCertificates(in)) {
                store.setCertificateEntry(String.valueOf(store.size()), certificate);
            }
        }
        if (store.size() == 0) {
            throw new CertificateException("no certificates found");
        }
        return store;
    }
}
