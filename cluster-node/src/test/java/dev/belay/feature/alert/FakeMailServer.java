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
 * Speaks SMTP on loopback, and keeps what it gets. It knows nobody whose address begins with no-.
 */
final class FakeMailServer implements AutoCloseable {
    /**
     * @param login as the client sent it; empty: without
     */
    record Mail(boolean isEncrypted, String login, List<String> to, List<String> lines) {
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

    final BlockingQueue<Mail> mails = new LinkedBlockingQueue<>();
    private final ServerSocket socket;
    private final Optional<SSLContext> tls;

    /**
     * @param tls with which it offers STARTTLS
     */
    FakeMailServer(Optional<SSLContext> tls) throws IOException {
        this.socket = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        this.tls = tls;
        Thread.ofVirtual().start(this::accept);
    }

    int port() {
        return socket.getLocalPort();
    }

    private void accept() {
        while (!socket.isClosed()) {
            try {
                var client = socket.accept();
                Thread.ofVirtual().start(() -> serve(client));
            } catch (IOException _) {
                // It is closed.
            }
        }
    }

    private void serve(Socket client) {
        try (client) {
            say(client, "220 mail.example.org");
            talk(client, false);
        } catch (IOException _) {
            // The client has gone.
        }
    }

    private static void say(Socket client, String line) throws IOException {
        client.getOutputStream().write((line + "\r\n").getBytes(StandardCharsets.US_ASCII));
    }

    private void talk(Socket client, boolean isEncrypted) throws IOException {
        var reader =
                new BufferedReader(
                        new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8));
        var login = "";
        var to = new ArrayList<String>();
        for (var line = reader.readLine(); line != null; line = reader.readLine()) {
            switch (line.split("[ :]", 2)[0]) {
                case "EHLO" -> {
                    say(client, "250-mail.example.org");
                    say(
                            client,
                            tls.isPresent() && !isEncrypted ? "250 STARTTLS" : "250 AUTH PLAIN");
                }
                case "STARTTLS" -> {
                    say(client, "220 go ahead");
                    talk(encrypted(client), true);
                    return;
                }
                case "AUTH" -> {
                    login = line.substring("AUTH PLAIN ".length());
                    say(client, "235 welcome");
                }
                case "RCPT" -> {
                    if (line.contains("<no-")) {
                        say(client, "550 5.1.1 nobody here has that name");
                    } else {
                        to.add(line.replaceAll(".*<|>.*", ""));
                        say(client, "250 ok");
                    }
                }
                case "DATA" -> {
                    say(client, "354 go on");
                    var lines = new ArrayList<String>();
                    for (var next = reader.readLine();
                            next != null && !next.equals(".");
                            next = reader.readLine()) {
                        lines.add(next);
                    }
                    mails.add(new Mail(isEncrypted, login, List.copyOf(to), lines));
                    say(client, "250 2.0.0 queued as 4711");
                }
                default -> say(client, "250 ok");
            }
        }
    }

    private Socket encrypted(Socket client) throws IOException {
        var secure =
                (SSLSocket)
                        tls.orElseThrow()
                                .getSocketFactory()
                                .createSocket(client, null, client.getPort(), true);
        secure.setUseClientMode(false);
        return secure;
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
