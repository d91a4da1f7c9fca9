package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.os.Tool;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code belay vm terminal}, which attaches to a VM's serial console. */
@Command(
        name = "terminal",
        description = {
            "Attach to a VM's serial console. Press Ctrl-] to detach.",
            "For earlier output, use belay vm logs."
        })
final class VmTerminalCommand extends VmSubcommand {
    /** Ctrl-], the traditional escape key, as in telnet. */
    private static final int DETACH_KEY = 0x1d;

    @Parameters(paramLabel = "<name>", description = "VM name")
    private String vmName;

    @Override
    public Integer call() {
        return run(session -> {
            // A terminal in raw mode needs the carriage return.
            Runnable printAttachedNotice =
                    () ->
                            session.err()
                                    .printf(
                                            "Attached to the serial console of %s. Press Ctrl-] to detach.\r%n",
                                            vmName)
                                    .flush();
            var savedTtySettings = stty("-g").strip();
            if (!savedTtySettings.isEmpty()) {
                stty("raw", "-echo");
            }
            String closeReason;
            try {
                closeReason =
                        ConsoleRelay.run(
                                session.client(),
                                ApiPaths.vm(vmName) + "/console/stream",
                                new DetachableInput(System.in),
                                System.out,
                                printAttachedNotice);
            } finally {
                if (!savedTtySettings.isEmpty()) {
                    stty(savedTtySettings);
                }
            }
            session.err().println();
            if (!closeReason.isEmpty()) {
                throw new CliException(
                        closeReason, "After a failover, run this command again to reconnect.");
            }
        });
    }

    /** Runs stty and returns its output, or "" if standard input is not a terminal. */
    private static String stty(String... args) throws IOException, InterruptedException {
        var tool =
                Tool.of(Stream.concat(Stream.of("stty"), Stream.of(args)).toList())
                        .withRedirects(Redirect.INHERIT, Redirect.PIPE, Redirect.DISCARD);
        var result = tool.start().awaitResult();
        return result.isSuccess() ? result.output() : "";
    }

    /** Wraps keyboard input, and signals end of stream when the user presses the detach key. */
    private static final class DetachableInput extends FilterInputStream {
        private boolean detached;

        DetachableInput(InputStream keyboard) {
            super(keyboard);
        }

        /**
         * Returns as soon as any input is available, so that each keystroke is sent immediately.
         */
        @Override
        public int read(byte[] buffer, int offset, int length) throws IOException {
            int count = detached ? -1 : in.read(buffer, offset, length);
            for (int i = offset; i < offset + count; i++) {
                if (buffer[i] == DETACH_KEY) {
                    detached = true;
                    return i == offset ? -1 : i - offset;
                }
            }
            return count;
        }
    }
}
