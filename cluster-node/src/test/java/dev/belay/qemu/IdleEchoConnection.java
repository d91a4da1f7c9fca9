package dev.belay.qemu;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/**
 * A TCP connection to the test guest that stays idle between explicit requests. The guest numbers
 * its replies, which lets this class detect lost or repeated requests.
 */
final class IdleEchoConnection implements AutoCloseable {
    private final Socket socket;
    private final BufferedReader replies;
    private int linesSent;

    IdleEchoConnection(Socket socket, int timeoutMillis) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(timeoutMillis);
        socket.setTcpNoDelay(true);
        replies =
                new BufferedReader(
                        new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII));
    }

    static IdleEchoConnection connect(String host, int port, int timeoutMillis) throws IOException {
        var socket = new Socket();
        socket.connect(new InetSocketAddress(host, port), timeoutMillis);
        return new IdleEchoConnection(socket, timeoutMillis);
    }

    String request(String line) throws IOException {
        socket.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
        return readLine();
    }

    String readLine() throws IOException {
        var reply = replies.readLine();
        if (reply == null) {
            throw new IOException("the other side closed the connection");
        }
        return reply;
    }

    void verifyEcho() throws IOException {
        linesSent++;
        var reply = request("line " + linesSent);
        if (!reply.equals(linesSent + " line " + linesSent)) {
            throw new IOException("expected the echo of line " + linesSent + " but got " + reply);
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
