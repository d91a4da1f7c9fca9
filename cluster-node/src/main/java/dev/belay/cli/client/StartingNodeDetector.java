package dev.belay.cli.client;

import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.regex.Pattern;

/**
 * Tells whether a node has just been started on this machine. Some seconds pass until it opens its
 * endpoint, and people type their next command at once.
 */
final class StartingNodeDetector {
    /** A node that has run for longer waits for something else, and says so in its log. */
    static final Duration MAX_STARTUP_TIME = Duration.ofSeconds(30);

    /** The launcher comes first, and becomes Java. */
    private static final Pattern NODE_COMMAND_LINE =
            Pattern.compile("(^[^\0]*bash\0[^\0]*/belay|\0dev\\.belay\\.Main)\0node\0");

    private static final Path PROC = Path.of("/proc");

    private StartingNodeDetector() {}

    /** Whether it may be the one that refused a connection to this address. */
    static boolean mayBeStartingAt(URI address) {
        return isLoopback(address.getHost())
                && ProcessHandle.allProcesses()
                        .filter(process -> isNode(PROC.resolve("" + process.pid())))
                        .flatMap(process -> process.info().startInstant().stream())
                        .anyMatch(startedAt -> startedAt.plus(MAX_STARTUP_TIME).isAfter(Instant.now()));
    }

    private static boolean isLoopback(String host) {
        try {
            return InetAddress.getByName(host).isLoopbackAddress();
        } catch (UnknownHostException e) {
            return false;
        }
    }

    private static boolean isNode(Path procDirectory) {
        try {
            var commandLine = Files.readAllBytes(procDirectory.resolve("cmdline"));
            return NODE_COMMAND_LINE.matcher(new String(commandLine, StandardCharsets.ISO_8859_1)).find()
                    && networkNamespace(procDirectory).equals(networkNamespace(PROC.resolve("self")));
        } catch (IOException e) {
            return false; // It has ended, or it is another user's.
        }
    }

    /** A lab's nodes have loopbacks of their own. Only root can tell. */
    private static String networkNamespace(Path procDirectory) {
        try {
            return Files.readSymbolicLink(procDirectory.resolve("ns/net")).toString();
        } catch (IOException e) {
            return "";
        }
    }
}
