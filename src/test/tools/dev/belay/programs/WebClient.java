package dev.belay.programs;

import dev.belay.lab.Conversation;
import dev.belay.lab.SteadyClient;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.Locale;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/**
 * One connection to the guest's web server, on which a page is asked for over and over. Java's own
 * client would connect again without a word when the connection is lost.
 */
public final class WebClient implements Conversation {
    private static final int HTTP = 80;
    private static final int HTTPS = 443;
    private static final int MOST_HEADERS = 100;

    private final Socket socket;
    private final InputStream in;
    private final Page page;

    private WebClient(Socket socket, Page page) throws IOException {
        this.socket = socket;
        this.page = page;
        in = new BufferedInputStream(socket.getInputStream());
    }

    public static WebClient http(DebianGuest guest, Page page) throws IOException {
        return http(guest, page, SteadyClient.LONGEST_WAIT);
    }

    /**
     * @param patience for the connection, and for each reply
     */
    public static WebClient http(DebianGuest guest, Page page, Duration patience)
            throws IOException {
        var socket = connected(guest, HTTP, patience);
        try {
            return new WebClient(socket, page);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    public static WebClient https(DebianGuest guest, Page page) throws IOException {
        return https(guest, page, SteadyClient.LONGEST_WAIT);
    }

    /**
     * @param patience for the connection, and for each reply
     */
    public static WebClient https(DebianGuest guest, Page page, Duration patience)
            throws IOException {
        var socket = connected(guest, HTTPS, patience);
        try {
            var secured =
                    (SSLSocket)
                            trusting(guest.files().resolve("certificate"))
                                    .getSocketFactory()
                                    .createSocket(socket, guest.address(), HTTPS, true);
            secured.startHandshake();
            return new WebClient(secured, page);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    private static Socket connected(DebianGuest guest, int port, Duration patience)
            throws IOException {
        var socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(guest.address(), port), (int) patience.toMillis());
            socket.setSoTimeout((int) patience.toMillis());
            socket.setTcpNoDelay(true);
            return socket;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /**
     * A context of its own for each connection: with a common one, all but the first would resume
     * its session.
     */
    private static SSLContext trusting(Path certificate) throws IOException {
        try (var file = Files.newInputStream(certificate)) {
            var known = KeyStore.getInstance(KeyStore.getDefaultType());
            known.load(null, null);
            known.setCertificateEntry(
                    "guest", CertificateFactory.getInstance("X.509").generateCertificate(file));
            var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(known);
            var context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot load certificate " + certificate + ": " + e, e);
        }
    }

    @Override
    public boolean ask(long number) throws IOException {
        return page.is(get(page.path()));
    }

    /**
     * Asks for any page.
     *
     * @param path without the slash at its beginning
     */
    public byte[] get(String path) throws IOException {
        socket.getOutputStream()
                .write(
                        "GET /%s HTTP/1.1\r\nHost: belay\r\n\r\n"
                                .formatted(path)
                                .getBytes(StandardCharsets.US_ASCII));
        var status = line();
        var length = 0;
        for (int headers = 0; headers < MOST_HEADERS; headers++) {
            var header = line().toLowerCase(Locale.ROOT);
            if (header.isEmpty()) {
                var content = in.readNBytes(length);
                if (!status.startsWith("HTTP/1.1 200 ")) {
                    throw new IOException("the web server returned " + status);
                }
                return content;
            }
            if (header.startsWith("content-length:")) {
                length = Integer.parseInt(header.substring(header.indexOf(':') + 1).strip());
            }
        }
        throw new IOException("the response has more than " + MOST_HEADERS + " headers");
    }

    private String line() throws IOException {
        var line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("the web server closed the connection");
            }
            line.append((char) next);
        }
        return line.toString().strip();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
