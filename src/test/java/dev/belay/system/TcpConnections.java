package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Inspects the TCP connections of another process. */
final class TcpConnections {
    /**
     * Reading a socket's options requires its file descriptor, so this Perl script duplicates each
     * descriptor with the system calls pidfd_open (434) and pidfd_getfd (438).
     */
    private static final String SCRIPT =
            """
            use Socket qw(IPPROTO_TCP TCP_NODELAY);
            my $pid = shift() + 0;
            my $process = syscall(434, $pid, 0);
            die "$!" if $process < 0;
            for (glob "/proc/$pid/fd/*") {
                next unless readlink =~ /^socket:/;
                my $copy = syscall(438, $process, (split "/")[-1] + 0, 0);
                next unless $copy >= 0 and open my $socket, "+<&=", $copy;
                my $option = getsockopt($socket, IPPROTO_TCP, TCP_NODELAY);
                print unpack("i", $option), "\\n" if $option and getpeername $socket;
            }
            """;

    private TcpConnections() {}

    /** Returns for each connection whether TCP_NODELAY is set. */
    static List<Boolean> noDelayFlags(long pid) throws IOException, InterruptedException {
        var perl =
                new ProcessBuilder("perl", "-e", SCRIPT, Long.toString(pid))
                        .redirectErrorStream(true)
                        .start();
        var output = new String(perl.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(perl.waitFor()).as(output).isZero();
        return output.lines().map("1"::equals).toList();
    }
}
