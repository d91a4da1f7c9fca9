package dev.belay.feature.alert;

import dev.belay.decision.alert.AlertReceivers.SyslogReceiver;
import dev.belay.model.ServerName;
import dev.belay.tls.ClientTls;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocket;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends syslog messages over TCP or TLS. Syslog has no acknowledgment, and a write to a connection
 * that has broken still succeeds. Each delivery therefore has its own connection, and waits for the
 * receiver to close it.
 */
record SyslogSender(SyslogReceiver receiver, ServerName self) {
    private static final Logger LOG = LoggerFactory.getLogger(SyslogSender.class);
    private static final int STEP_TIMEOUT_MILLIS = 5000;
    private static final int EARLY_CLOSE_MILLIS = 300;
    private static final String WRONG_PROTOCOL =
            "it sent data, which syslog never does. Check the port, and whether it needs tls: on";

    DeliveryResult send(String channel, List<SyslogMessage> messages) {
        var socket = new Socket();
        // Writes have no timeout of their own.
        var end =
                new CompletableFuture<Boolean>()
                        .completeOnTimeout(
                                false, AlertTransports.SEND_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        var _ = end.thenRun(() -> close(socket));
        try {
            socket.connect(
                    new InetSocketAddress(receiver.server(), receiver.port()), STEP_TIMEOUT_MILLIS);
            socket.setSoTimeout(STEP_TIMEOUT_MILLIS);
            write(receiver.usesTls() ? startTls(socket) : socket, messages);
            return DeliveryResult.sent(channel);
        } catch (IOException | GeneralSecurityException e) {
            return DeliveryResult.failed(
                    channel,
                    "%s port %d: %s"
                            .formatted(
                                    receiver.server(), receiver.port(), explain(e, end.isDone())));
        } finally {
            end.complete(true);
        }
    }

    private String explain(Exception failure, boolean hasTimedOut) {
        if (hasTimedOut || failure instanceof SocketTimeoutException) {
            return receiver.usesTls()
                    ? "no answer. If the receiver does not use TLS, set tls: off"
                    : "no answer";
        }
        return failure instanceof UnknownHostException
                ? "unknown host"
                : AlertText.toSingleLine(String.valueOf(failure.getMessage()));
    }

    private Socket startTls(Socket plain) throws IOException, GeneralSecurityException {
        var context =
                receiver.caCertificate().isEmpty()
                        ? ClientTls.systemDefault()
                        : ClientTls.trustingOnly(receiver.caCertificate());
        var socket =
                (SSLSocket)
                        context.getSocketFactory()
                                .createSocket(plain, receiver.server(), receiver.port(), true);
        var parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        socket.setSSLParameters(parameters);
        socket.startHandshake();
        return socket;
    }

    private void write(Socket socket, List<SyslogMessage> messages) throws IOException {
        var out = new BufferedOutputStream(socket.getOutputStream());
        for (var message : messages) {
            out.write(message.toFrame(receiver.facility(), self.value()));
        }
        out.flush();
        requireStillOpen(socket);
        socket.shutdownOutput();
        if (socket.getInputStream().read() >= 0) {
            throw new IOException(WRONG_PROTOCOL);
        }
    }

    /** A proxy without its backend closes at once, which must not pass for a delivery. */
    private static void requireStillOpen(Socket socket) throws IOException {
        socket.setSoTimeout(EARLY_CLOSE_MILLIS);
        try {
            throw new IOException(
                    socket.getInputStream().read() < 0
                            ? "it closed the connection too early"
                            : WRONG_PROTOCOL);
        } catch (SocketTimeoutException _) {
            socket.setSoTimeout(STEP_TIMEOUT_MILLIS);
        }
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            LOG.debug("cannot close the connection to a syslog receiver", e);
        }
    }
}
