package dev.belay.system;

import static org.awaitility.Awaitility.await;

import dev.belay.os.Tool;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A SeaweedFS server. Only its S3 port listens on the given address; everything else stays on
 * loopback.
 */
final class S3Server implements AutoCloseable {
    static final String KEYS = "AWS_ACCESS_KEY_ID=test\nAWS_SECRET_ACCESS_KEY=test-secret\n";
    private static final int PORT = 8333;

    private final Process process;
    private final String address;

    S3Server(Path directory, String address) throws IOException {
        this.address = address;
        Files.createDirectories(directory);
        var options =
                "server -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=50 -s3 -s3.port.iceberg=0 -s3.port=%d -s3.ip.bind=%s -dir=%s"
                        .formatted(PORT, address, directory);
        var command = new ArrayList<>(List.of("env", "-C", directory.toString()));
        command.addAll(KEYS.lines().toList());
        command.add(System.getenv("BELAY_SEAWEEDFS"));
        command.addAll(List.of(options.split(" ", -1)));
        process = Tool.of(command).discardingOutput().spawn();
    }

    /** Waits until the server is listening, and returns a bucket's location for restic. */
    String awaitRepository() {
        await("the S3 server listens")
                .atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> new Socket(address, PORT).close());
        return "s3:http://%s:%d/backups".formatted(address, PORT);
    }

    @Override
    public void close() {
        kill();
    }

    void kill() {
        process.destroyForcibly().onExit().join();
    }
}
