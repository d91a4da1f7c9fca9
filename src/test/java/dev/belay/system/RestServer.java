package dev.belay.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;

import dev.belay.os.Tool;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.List;

/**
 * Debian's REST server for restic, with one user. It runs with the libraries of its own release.
 */
final class RestServer implements AutoCloseable {
    static final String LOGIN = "RESTIC_REST_USERNAME=belay\nRESTIC_REST_PASSWORD=p@ss:w/rd 1\n";
    private static final int PORT = 8334;

    private final Process process;

    /** Returns once the server listens. */
    RestServer(Path directory, String address, boolean isAppendOnly)
            throws IOException, NoSuchAlgorithmException {
        Files.createDirectories(directory);
        var hash = MessageDigest.getInstance("SHA-1").digest("p@ss:w/rd 1".getBytes(UTF_8));
        Files.writeString(
                directory.resolve(".htpasswd"),
                "belay:{SHA}" + Base64.getEncoder().encodeToString(hash) + "\n");
        var root = System.getenv("BELAY_REST_SERVER");
        var libraries = root + "/usr/lib/x86_64-linux-gnu";
        process =
                Tool.of(
                                List.of(
                                        libraries + "/ld-linux-x86-64.so.2",
                                        "--library-path",
                                        libraries,
                                        root + "/usr/bin/restic-rest-server",
                                        "--path=" + directory,
                                        "--listen=" + address + ":" + PORT,
                                        "--private-repos",
                                        "--append-only=" + isAppendOnly))
                        .discardingOutput()
                        .spawn();
        await().atMost(ClusterDriver.TIMEOUT)
                .failFast(() -> !process.isAlive())
                .ignoreExceptions()
                .untilAsserted(() -> new Socket(address, PORT).close());
    }

    static String url(String address) {
        return "http://%s:%d/belay/".formatted(address, PORT);
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
