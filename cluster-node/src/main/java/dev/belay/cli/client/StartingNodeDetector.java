package dev.belay.cli.client;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.regex.Pattern;

/**
 * Detects a node that has just been started on this machine, so that the CLI can wait for it. A
 * node takes several seconds to open its API port.
 */
final class StartingNodeDetector {
    static final Duration MAX_STARTUP_TIME = Duration.ofSeconds(30);

    /** Matches both the launcher script and the JVM that replaces it. */
    private static final Pattern NODE_COMMAND_LINE =
            Pattern.compile("(^[^\0]*bash\0[^\0]*/belay|\0dev\\.belay\\.Main)\0node\0");

    private static final Path PROC = Path.of("/proc");

    private StartingNodeDetector() {}

    /** Returns whether a recently started local node may soon listen at the address. */
    static boolean mayBeStartingAt(URI address) {
        return isLoopback(address.getHost())
                && ProcessHandle.allProcesses()
                        .filter(process ->
                                isNodeInSameNetworkNamespace(PROC.resolve("" + process.pid())))
                        .flatMap(process -> process.info().startInstant().stream())
                        .anyMatch(startedAt ->
                                startedAt.plus(MAX_STARTUP_TIME).isAfter(Instant.now()));
    }

    private static boolean isLoopback(String host) {
        try {
            return InetAddress.getByName(host).isLoopbackAddress();
        } catch (UnknownHostException e) {
            return false;
        }
    }

    private static boolean isNodeInSameNetworkNamespace(Path procDirectory) {
        try {
            var commandLine = Files.readAllBytes(procDirectory.resolve("cmdline"));
            return NODE_COMMAND_LINE.matcher(new String(commandLine, ISO_8859_1)).find()
                    && networkNamespace(procDirectory)
                            .equals(networkNamespace(PROC.resolve("self")));
        } catch (IOException e) {
            return false; // The process has exited or belongs to another user.
        }
    }

    /**
     * Returns the process's network namespace, or "" if reading it requires root. Nodes in a test
     * lab have their own namespaces, and thus their own loopback addresses.
     */
    private static String networkNamespace(Path procDirectory) {
        try {
            return Files.readSymbolicLink(procDirectory.resolve("ns/net")).toString();
        } catch (IOException e) {
            return "";
        }
    }
}
