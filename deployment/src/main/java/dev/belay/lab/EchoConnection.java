package dev.belay.lab;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;

/**
 * A connection to the test guest's echo service. The guest prefixes each line with a per-connection
 * sequence number, which reveals lost and duplicate replies.
 */
final class EchoConnection implements GuestConnection {
    static final int PORT = 7;
    private static final int CONNECT_TIMEOUT_MILLIS = 5_000;

    private final Socket socket = new Socket();
    private final BufferedReader in;

    EchoConnection(InetSocketAddress address) throws IOException {
        try {
            socket.connect(address, CONNECT_TIMEOUT_MILLIS);
            socket.setSoTimeout((int) SteadyClient.REPLY_TIMEOUT.toMillis());
            socket.setTcpNoDelay(true);
            in = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    @Override
    public boolean sendAndCheckReply(long sequenceNumber) throws IOException {
        var line = "line " + sequenceNumber;
        socket.getOutputStream().write((line + "\n").getBytes(US_ASCII));
        var reply = in.readLine();
        if (reply == null) {
            throw new IOException("the guest closed the connection");
        }
        return reply.equals(sequenceNumber + " " + line);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
