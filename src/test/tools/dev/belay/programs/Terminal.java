package dev.belay.programs;

import dev.belay.lab.Conversation;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/** Somebody at a terminal over SSH, who types a key and waits until a program shows it. */
public final class Terminal implements Conversation {
    private static final String READY = "ready";

    private final Process ssh;
    private final InputStream screen;

    public Terminal(DebianGuest guest) throws IOException {
        ssh =
                new ProcessBuilder(
                                Command.ssh(
                                        "ssh",
                                        guest,
                                        "-tt",
                                        "root@" + guest.address(),
                                        "stty raw -echo; printf " + READY + "; exec cat"))
                        .redirectErrorStream(true)
                        .start();
        screen = ssh.getInputStream();
        var seen = new StringBuilder();
        while (seen.indexOf(READY) < 0) {
            int next = screen.read();
            if (next < 0) {
                close();
                throw new IOException("cannot open a terminal; ssh output: " + seen);
            }
            seen.append((char) next);
        }
    }

    @Override
    public boolean ask(long number) throws IOException {
        var key = "abcdefghijklmnopqrstuvwxyz".charAt((int) (number % 26));
        var keyboard = ssh.getOutputStream();
        keyboard.write(String.valueOf(key).getBytes(StandardCharsets.US_ASCII));
        keyboard.flush();
        int shown = screen.read();
        if (shown < 0) {
            throw new IOException("the terminal was closed");
        }
        return shown == key;
    }

    @Override
    public void close() {
        ssh.destroyForcibly();
    }
}
