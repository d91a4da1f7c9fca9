package dev.belay.programs;

import dev.belay.lab.GuestConnection;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** A client that makes each request to the guest by running a local program, such as ssh. */
public final class CommandClient implements GuestConnection {
    private static final long TIMEOUT_SECONDS = 120;

    private final List<String> command;

    private CommandClient(List<String> command) {
        this.command = command;
    }

    public static CommandClient forSshLogin(DebianGuest guest) {
        return forRootCommand(guest, "true");
    }

    public static CommandClient forRootCommand(DebianGuest guest, String shellCommand) {
        return new CommandClient(sshCommand("ssh", guest, "root@" + guest.address(), shellCommand));
    }

    public static CommandClient forScpUpload(DebianGuest guest) {
        return new CommandClient(
                sshCommand(
                        "scp",
                        guest,
                        "-q",
                        guest.fileToUpload().toString(),
                        "root@" + guest.address() + ":/srv/files/scp"));
    }

    public static CommandClient forSambaUpload(DebianGuest guest) {
        return new CommandClient(
                List.of(
                        "smbclient",
                        "--configfile=/dev/null",
                        "--no-pass",
                        "//" + guest.address() + "/files",
                        "--command",
                        "put \"" + guest.fileToUpload() + "\" smb"));
    }

    /** Builds an OpenSSH command line that ignores the user's own SSH configuration. */
    static List<String> sshCommand(String program, DebianGuest guest, String... args) {
        var command = new ArrayList<>(List.of(program, "-F", "none"));
        for (var option :
                List.of(
                        "IdentityFile=" + guest.imageDirectory().resolve("key"),
                        "IdentitiesOnly=yes",
                        "StrictHostKeyChecking=no",
                        "UserKnownHostsFile=/dev/null",
                        "LogLevel=ERROR",
                        "BatchMode=yes",
                        "ConnectTimeout=60")) {
            command.add("-o");
            command.add(option);
        }
        command.addAll(List.of(args));
        return command;
    }

    @Override
    public boolean sendAndCheckReply(long requestNumber) throws IOException {
        var process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try {
            process.getOutputStream().close();
            if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                throw new IOException(
                        "%s timed out after %d s".formatted(command.getFirst(), TIMEOUT_SECONDS));
            }
            if (process.exitValue() != 0) {
                var output = process.getInputStream().readAllBytes();
                throw new IOException(
                        "%s exited with code %d: %s"
                                .formatted(
                                        command.getFirst(),
                                        process.exitValue(),
                                        new String(output, StandardCharsets.UTF_8).strip()));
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
