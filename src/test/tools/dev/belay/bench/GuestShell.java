package dev.belay.bench;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.lab.LabException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;

/** A connection to the root shell of a test guest that was booted with {@code belay.shell=10}. */
final class GuestShell implements AutoCloseable {
    private static final int PORT = 10;

    private final Socket socket;
    private final BufferedReader replies;

    GuestShell(String address) throws IOException {
        socket = new Socket(address, PORT);
        socket.setSoTimeout((int) LockstepTestbed.TIMEOUT.toMillis());
        socket.setTcpNoDelay(true);
        replies = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
    }

    /** Runs a command that must succeed, and discards its output. */
    void run(String command) throws IOException {
        socket.getOutputStream()
                .write((command + " >/dev/null 2>&1; echo $?\n").getBytes(US_ASCII));
        var exitCode = replies.readLine();
        if (!"0".equals(exitCode)) {
            throw new LabException(
                    "`%s` failed in the guest: exit code %s".formatted(command, exitCode));
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
