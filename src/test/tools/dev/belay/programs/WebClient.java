package dev.belay.programs;

import dev.belay.lab.GuestConnection;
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
 * Requests a page repeatedly over one connection to the guest's web server. The JDK's client is
 * unsuitable, because it hides a lost connection by reconnecting.
 */
public final class WebClient implements GuestConnection {
    private static final int HTTP_PORT = 80;
    private static final int HTTPS_PORT = 443;
    private static final int MAX_HEADERS = 100;

    private final Socket socket;
    private final InputStream in;
    private final WebPage page;

    private WebClient(Socket socket, WebPage page) throws IOException {
        this.socket = socket;
        this.page = page;
        in = new BufferedInputStream(socket.getInputStream());
    }

    public static WebClient http(DebianGuest guest, WebPage page) throws IOException {
        return http(guest, page, SteadyClient.REPLY_TIMEOUT);
    }

    /** Connects over HTTP. The timeout applies to the connection attempt and to each reply. */
    public static WebClient http(DebianGuest guest, WebPage page, Duration timeout)
            throws IOException {
        var socket = connect(guest, HTTP_PORT, timeout);
        try {
            return new WebClient(socket, page);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    public static WebClient https(DebianGuest guest, WebPage page) throws IOException {
        return https(guest, page, SteadyClient.REPLY_TIMEOUT);
    }

    /** Connects over HTTPS. The timeout applies to the connection attempt and to each reply. */
    public static WebClient https(DebianGuest guest, WebPage page, Duration timeout)
            throws IOException {
        var socket = connect(guest, HTTPS_PORT, timeout);
        try {
            var tlsSocket =
                    (SSLSocket)
                            newTlsContext(guest.imageDirectory().resolve("certificate"))
                                    .getSocketFactory()
                                    .createSocket(socket, guest.address(), HTTPS_PORT, true);
            tlsSocket.startHandshake();
            return new WebClient(tlsSocket, page);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    private static Socket connect(DebianGuest guest, int port, Duration timeout)
            throws IOException {
        var socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(guest.address(), port), (int) timeout.toMillis());
            socket.setSoTimeout((int) timeout.toMillis());
            socket.setTcpNoDelay(true);
            return socket;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /** Creates a separate context per connection, to prevent TLS session resumption. */
    private static SSLContext newTlsContext(Path certificate) throws IOException {
        try (var file = Files.newInputStream(certificate)) {
            var trustStore = KeyStore.getInstance(KeyStore.getDefaultType());
            trustStore.load(null, null);
            trustStore.setCertificateEntry(
                    "guest", CertificateFactory.getInstance("X.509").generateCertificate(file));
            var trustManagerFactory =
                    TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trustManagerFactory.init(trustStore);
            var context = SSLContext.getInstance("TLS");
            context.init(null, trustManagerFactory.getTrustManagers(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot load certificate " + certificate + ": " + e, e);
        }
    }

    @Override
    public boolean sendAndCheckReply(long requestNumber) throws IOException {
        return page.matches(get(page.path()));
    }

    /** Fetches a page. The path must have no leading slash. */
    public byte[] get(String path) throws IOException {
        socket.getOutputStream()
                .write(
                        "GET /%s HTTP/1.1\r\nHost: belay\r\n\r\n"
                                .formatted(path)
                                .getBytes(StandardCharsets.US_ASCII));
        var statusLine = readLine();
        var contentLength = 0;
        for (int headerCount = 0; headerCount < MAX_HEADERS; headerCount++) {
            var header = readLine().toLowerCase(Locale.ROOT);
            if (header.isEmpty()) {
                var content = in.readNBytes(contentLength);
                if (!statusLine.startsWith("HTTP/1.1 200 ")) {
                    throw new IOException("the web server returned " + statusLine);
                }
                return content;
            }
            if (header.startsWith("content-length:")) {
                contentLength = Integer.parseInt(header.substring(header.indexOf(':') + 1).strip());
            }
        }
        throw new IOException("the response has more than " + MAX_HEADERS + " headers");
    }

    private String readLine() throws IOException {
        var line = new StringBuilder();
        for (int nextByte = in.read(); nextByte != '\n'; nextByte = in.read()) {
            if (nextByte < 0) {
                throw new EOFException("the web server closed the connection");
            }
            line.append((char) nextByte);
        }
        return line.toString().strip();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
