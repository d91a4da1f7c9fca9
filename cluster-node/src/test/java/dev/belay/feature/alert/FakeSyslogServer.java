package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Accepts syslog messages over TCP, or closes each connection at once while it is broken. */
final class FakeSyslogServer implements AutoCloseable {
    final List<String> messages = new CopyOnWriteArrayList<>();
    volatile boolean isBroken;
    private final ServerSocket listener = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());

    FakeSyslogServer() throws IOException {
        Thread.startVirtualThread(this::serve);
    }

    int port() {
        return listener.getLocalPort();
    }

    private void serve() {
        while (!listener.isClosed()) {
            try (var socket = listener.accept()) {
                if (isBroken) {
                    socket.shutdownOutput();
                    socket.getInputStream().readAllBytes();
                } else {
                    messages.addAll(split(socket.getInputStream().readAllBytes()));
                }
            } catch (IOException _) {
                // The listener is closed, or the sender has given up.
            }
        }
    }

    static List<String> split(byte[] frames) {
        var messages = new ArrayList<String>();
        for (int position = 0; position < frames.length; ) {
            int length = 0;
            for (; frames[position] != ' '; position++) {
                length = length * 10 + frames[position] - '0';
            }
            messages.add(new String(frames, position + 1, length, UTF_8));
            position += length + 1;
        }
        return messages;
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
