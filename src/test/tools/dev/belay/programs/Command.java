package dev.belay.programs;

import dev.belay.lab.Conversation;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** A program of this machine that talks to the guest, run anew for each question. */
public final class Command implements Conversation {
    private static final long PATIENCE_SECONDS = 120;

    private final List<String> words;

    private Command(List<String> words) {
        this.words = words;
    }

    /** Logs in by SSH, and runs one command. */
    public static Command login(DebianGuest guest) {
        return asRoot(guest, "true");
    }

    /** Has root's shell in the guest run this line. */
    public static Command asRoot(DebianGuest guest, String line) {
        return new Command(ssh("ssh", guest, "root@" + guest.address(), line));
    }

    /** Copies a file by SSH. */
    public static Command copyBySsh(DebianGuest guest) {
        return new Command(
                ssh(
                        "scp",
                        guest,
                        "-q",
                        guest.parcel().toString(),
                        "root@" + guest.address() + ":/srv/files/scp"));
    }

    /** Copies a file to the guest's share. */
    public static Command copyToShare(DebianGuest guest) {
        return new Command(
                List.of(
                        "smbclient",
                        "--configfile=/dev/null",
                        "--no-pass",
                        "//" + guest.address() + "/files",
                        "--command",
                        "put \"" + guest.parcel() + "\" smb"));
    }

    /** OpenSSH's words for the guest, which nothing in this user's own settings changes. */
    static List<String> ssh(String program, DebianGuest guest, String... more) {
        var words = new ArrayList<>(List.of(program, "-F", "none"));
        for (var option :
                List.of(
                        "IdentityFile=" + guest.files().resolve("key"),
                        "IdentitiesOnly=yes",
                        "StrictHostKeyChecking=no",
                        "UserKnownHostsFile=/dev/null",
                        "LogLevel=ERROR",
                        "BatchMode=yes",
                        "ConnectTimeout=60")) {
            words.add("-o");
            words.add(option);
        }
        words.addAll(List.of(more));
        return words;
    }

    @Override
    public boolean ask(long number) throws IOException {
        var process = new ProcessBuilder(words).redirectErrorStream(true).start();
        try {
            process.getOutputStream().close();
            if (!process.waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS)) {
                throw new IOException(
                        "%s timed out after %d s".formatted(words.getFirst(), PATIENCE_SECONDS));
            }
            if (process.exitValue() != 0) {
                var said = process.getInputStream().readAllBytes();
                throw new IOException(
                        "%s exited with code %d: %s"
                                .formatted(
                                        words.getFirst(),
                                        process.exitValue(),
                                        new String(said, StandardCharsets.UTF_8).strip()));
            }
            return true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        } finally {
            process.destroyForcibly();
        }
    }

    @Override
    public void close() {}
}
