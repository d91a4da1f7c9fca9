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
final class StartingNode {
    /** A node that has run for longer waits for something else, and says so in its log. */
    static final Duration USUAL = Duration.ofSeconds(30);

    /** The launcher comes first, and becomes Java. */
    private static final Pattern NODE =
            Pattern.compile("(^[^\0]*bash\0[^\0]*/belay|\0dev\\.belay\\.Main)\0node\0");

    private static final Path PROCESSES = Path.of("/proc");

    private StartingNode() {}

    /** Whether it may be the one that refused a connection to this address. */
    static boolean mayBeAt(URI address) {
        return isLoopback(address.getHost())
                && ProcessHandle.allProcesses()
                        .filter(process -> isNode(PROCESSES.resolve("" + process.pid())))
                        .flatMap(process -> process.info().startInstant().stream())
                        .anyMatch(begun -> begun.plus(USUAL).isAfter(Instant.now()));
    }

    private static boolean isLoopback(String host) {
        try {
            return InetAddress.getByName(host).isLoopbackAddress();
        } catch (UnknownHostException e) {
            return false;
        }
    }

    private static boolean isNode(Path process) {
        try {
            var words = Files.readAllBytes(process.resolve("cmdline"));
            return NODE.matcher(new String(words, StandardCharsets.ISO_8859_1)).find()
                    && network(process).equals(network(PROCESSES.resolve("self")));
        } catch (IOException e) {
            return false; // It has ended, or it is another user's.
        }
    }

    /** A lab's nodes have loopbacks of their own. Only root can tell. */
    private static String network(Path process) {
        try {
            return Files.readSymbolicLink(process.resolve("ns/net")).toString();
        } catch (IOException e) {
            return "";
        }
    }
}
