package dev.belay.feature.alert;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;

/**
 * An SMTP server on the loopback interface that records the mail it receives. It rejects recipients
 * whose address starts with "no-".
 */
final class FakeMailServer implements AutoCloseable {
    /** The credentials are empty if the client did not authenticate. */
    record Mail(
            boolean isEncrypted,
            String base64Credentials,
            List<String> recipients,
            List<String> lines) {
        String header(String name) {
            return lines.stream()
                    .takeWhile(line -> !line.isEmpty())
                    .filter(line -> line.startsWith(name + ": "))
                    .map(line -> line.substring(name.length() + 2))
                    .findFirst()
                    .orElse("");
        }

        String body() {
            return String.join("\n", lines.stream().dropWhile(line -> !line.isEmpty()).toList())
                    .strip();
        }
    }

    final BlockingQueue<Mail> receivedMails = new LinkedBlockingQueue<>();
    private final ServerSocket serverSocket;
    private final Optional<SSLContext> tlsContext;

    /** Starts the server, which offers STARTTLS if a TLS context is given. */
    FakeMailServer(Optional<SSLContext> tlsContext) throws IOException {
        this.serverSocket = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        this.tlsContext = tlsContext;
        Thread.ofVirtual().start(this::acceptConnections);
    }

    int port() {
        return serverSocket.getLocalPort();
    }

    private void acceptConnections() {
        while (!serverSocket.isClosed()) {
            try {
                var client = serverSocket.accept();
                Thread.ofVirtual().start(() -> serve(client));
            } catch (IOException _) {
                // The server socket was closed.
            }
        }
    }

    private void serve(Socket client) {
        try (client) {
            sendLine(client, "220 mail.example.org");
            handleCommands(client, false);
        } catch (IOException _) {
            // The client disconnected.
        }
    }

    private static void sendLine(Socket client, String line) throws IOException {
        client.getOutputStream().write((line + "\r\n").getBytes(StandardCharsets.US_ASCII));
    }

    private void handleCommands(Socket client, boolean isEncrypted) throws IOException {
        var reader =
                new BufferedReader(
                        new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8));
        var base64Credentials = "";
        var recipients = new ArrayList<String>();
        for (var line = reader.readLine(); line != null; line = reader.readLine()) {
            switch (line.split("[ :]", 2)[0]) {
                case "EHLO" -> {
                    sendLine(client, "250-mail.example.org");
                    sendLine(
                            client,
                            tlsContext.isPresent() && !isEncrypted
                                    ? "250 STARTTLS"
                                    : "250 AUTH PLAIN");
                }
                case "STARTTLS" -> {
                    sendLine(client, "220 go ahead");
                    handleCommands(upgradeToTls(client), true);
                    return;
                }
                case "AUTH" -> {
                    base64Credentials = line.substring("AUTH PLAIN ".length());
                    sendLine(client, "235 welcome");
                }
                case "RCPT" -> {
                    if (line.contains("<no-")) {
                        sendLine(client, "550 5.1.1 nobody here has that name");
                    } else {
                        recipients.add(line.replaceAll(".*<|>.*", ""));
                        sendLine(client, "250 ok");
                    }
                }
                case "DATA" -> {
                    sendLine(client, "354 send message");
                    var lines = new ArrayList<String>();
                    for (var dataLine = reader.readLine();
                            dataLine != null && !dataLine.equals(".");
                            dataLine = reader.readLine()) {
                        lines.add(dataLine);
                    }
                    receivedMails.add(
                            new Mail(
                                    isEncrypted,
                                    base64Credentials,
                                    List.copyOf(recipients),
                                    lines));
                    sendLine(client, "250 2.0.0 queued as 4711");
                }
                default -> sendLine(client, "250 ok");
            }
        }
    }

    private Socket upgradeToTls(Socket client) throws IOException {
        var tlsSocket =
                (SSLSocket)
                        tlsContext
                                .orElseThrow()
                                .getSocketFactory()
                                .createSocket(client, null, client.getPort(), true);
        tlsSocket.setUseClientMode(false);
        return tlsSocket;
    }

    @Override
    public void close() throws IOException {
        serverSocket.close();
    }
}
