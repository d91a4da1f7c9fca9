package dev.belay.programs;

import dev.belay.lab.GuestConnection;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/** Simulates typing over SSH: each request sends one key and waits for its echo. */
public final class SshTerminalClient implements GuestConnection {
    private static final String READY_MARKER = "ready";

    private final Process ssh;
    private final InputStream terminalOutput;

    public SshTerminalClient(DebianGuest guest) throws IOException {
        ssh =
                new ProcessBuilder(
                                CommandClient.sshCommand(
                                        "ssh",
                                        guest,
                                        "-tt",
                                        "root@" + guest.address(),
                                        "stty raw -echo; printf " + READY_MARKER + "; exec cat"))
                        .redirectErrorStream(true)
                        .start();
        terminalOutput = ssh.getInputStream();
        var loginOutput = new StringBuilder();
        while (loginOutput.indexOf(READY_MARKER) < 0) {
            int nextByte = terminalOutput.read();
            if (nextByte < 0) {
                close();
                throw new IOException("cannot open a terminal; ssh output: " + loginOutput);
            }
            loginOutput.append((char) nextByte);
        }
    }

    @Override
    public boolean sendAndCheckReply(long requestNumber) throws IOException {
        var key = "abcdefghijklmnopqrstuvwxyz".charAt((int) (requestNumber % 26));
        var keyboard = ssh.getOutputStream();
        keyboard.write(String.valueOf(key).getBytes(StandardCharsets.US_ASCII));
        keyboard.flush();
        int echo = terminalOutput.read();
        if (echo < 0) {
            throw new IOException("the terminal was closed");
        }
        return echo == key;
    }

    @Override
    public void close() {
        ssh.destroyForcibly();
    }
}
