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

/** {@code belay vm terminal}. */
@Command(
        name = "terminal",
        description = {
            "Attach to a VM's serial console. Press Ctrl-] to detach.",
            "For earlier output, use belay vm logs."
        })
final class VmTerminalCommand extends VmSubcommand {
    /** Ctrl-], as of old: no guest needs it. */
    private static final int END = 0x1d;

    @Parameters(paramLabel = "<name>", description = "VM name")
    private String name;

    @Override
    public Integer call() {
        return run(session -> {
            // A terminal in raw mode needs the carriage return.
            Runnable announce =
                    () ->
                            session.err()
                                    .printf(
                                            "Attached to the serial console of %s. Press Ctrl-] to detach.\r%n",
                                            name)
                                    .flush();
            var before = terminal("-g").strip();
            if (!before.isEmpty()) {
                terminal("raw", "-echo");
            }
            String why;
            try {
                why =
                        ConsoleRelay.hold(
                                session.client(),
                                ApiPaths.vm(name) + "/console/stream",
                                new Typed(System.in),
                                System.out,
                                announce);
            } finally {
                if (!before.isEmpty()) {
                    terminal(before);
                }
            }
            session.err().println();
            if (!why.isEmpty()) {
                throw new CliException(
                        why, "After a failover, run this command again to reconnect.");
            }
        });
    }

    /** Asks or sets the terminal; empty: this is none. */
    private static String terminal(String... words) throws IOException, InterruptedException {
        var stty =
                Tool.of(Stream.concat(Stream.of("stty"), Stream.of(words)).toList())
                        .withRedirects(Redirect.INHERIT, Redirect.PIPE, Redirect.DISCARD);
        var result = stty.start().finish();
        return result.ok() ? result.output() : "";
    }

    /** What is typed, up to Ctrl-]. */
    private static final class Typed extends FilterInputStream {
        private boolean ended;

        Typed(InputStream keys) {
            super(keys);
        }

        /** Waits for one byte only: a key must not wait for the next one. */
        @Override
        public int read(byte[] into, int at, int most) throws IOException {
            int read = ended ? -1 : in.read(into, at, most);
            for (int k = at; k < at + read; k++) {
                if (into[k] == END) {
                    ended = true;
                    return k == at ? -1 : k - at;
                }
            }
            return read;
        }
    }
}
