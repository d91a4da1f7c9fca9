package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Dumps ISO contents to the console from the UEFI shell, before and after a failover. */
@Tag("guests")
class UefiTest {
    private static final String VM_PATH = "/api/v1/vms/modern";
    private static final String DRIVE_PATH = VM_PATH + "/cdroms/install";
    private static final String FIRST_CONTENT = "the first medium";
    private static final String SECOND_CONTENT = "the other medium";

    @RegisterExtension static final LabExtension LAB = new LabExtension("uefi");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void shellReadsEachIsoAndKeepsRunningAfterFailover(@TempDir Path directory) throws Exception {
        var createResponse =
                callApi(
                        "POST",
                        "/api/v1/vms",
                        """
                        {"name": "modern", "memoryMiB": 256, "firmware": "uefi",
                         "disks": [{"name": "root", "kind": "mirrored", "sizeMiB": 8}],
                         "cdroms": [{"name": "install", "image": "%s"}],
                         "nics": [{"bridge": "br0"}]}\
                        """
                                .formatted(writeIso(directory, FIRST_CONTENT)));
        assertThat(createResponse.status()).as(createResponse.errorText()).isEqualTo(201);
        awaitIsoContent(FIRST_CONTENT);

        var secondIsoJson = "{\"image\": \"%s\"}".formatted(writeIso(directory, SECOND_CONTENT));
        var insertResponse = callApi("PUT", DRIVE_PATH, secondIsoJson);
        assertThat(insertResponse.status()).as(insertResponse.errorText()).isEqualTo(202);
        awaitIsoContent(SECOND_CONTENT);

        assertThat(callApi("POST", VM_PATH + "/protect?level=system", "").status()).isEqualTo(202);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.vm("modern").path("state").asString().equals("Lockstep"));
        assertThat(callApi("DELETE", DRIVE_PATH, "").errorText()).contains("in lockstep");

        // The secondary's console log begins when lockstep starts, so it lacks the earlier ISO
        // dumps. A dump in that log must come from a read after the failover.
        var primaryServer = cluster.serverOf("modern");
        LAB.lab().cutPower(primaryServer);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.serverOf("modern").equals(cluster.otherServer(primaryServer)));
        awaitIsoContent(SECOND_CONTENT);
    }

    private static RawApi.Response callApi(String method, String path, String json) {
        return RawApi.call(LAB.lab(), method, path, json);
    }

    private static Path writeIso(Path directory, String text) throws IOException {
        return Files.writeString(directory.resolve(text.split(" ")[1] + ".iso"), text.repeat(4096));
    }

    /** Dumps the first block of the CD drive (blk0) until the dump contains the text. */
    private static void awaitIsoContent(String text) {
        var command = "dblk blk0 0 1\r".getBytes(StandardCharsets.US_ASCII);
        try (var client = HttpClient.newHttpClient()) {
            // Keep the socket open, because the guest reads slowly and unread input is lost on
            // close.
            var socket = new AtomicReference<WebSocket>();
            await().atMost(ClusterDriver.TIMEOUT)
                    .pollInterval(Duration.ofSeconds(3))
                    .ignoreExceptions()
                    .until(() -> {
                        if (socket.get() == null || socket.get().isOutputClosed()) {
                            socket.set(openConsole(client));
                        }
                        socket.get().sendBinary(ByteBuffer.wrap(command), true).get();
                        return readConsoleLog().contains(text);
                    });
            client.shutdownNow();
        }
    }

    private static WebSocket openConsole(HttpClient client) throws Exception {
        var address =
                apiUri().resolve(VM_PATH + "/console/stream")
                        .toString()
                        .replaceFirst("^http", "ws");
        return client.newWebSocketBuilder()
                .buildAsync(URI.create(address), new WebSocket.Listener() {})
                .get();
    }

    private static String readConsoleLog() throws IOException, InterruptedException {
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(apiUri().resolve(VM_PATH + "/console?lines=10000"))
                            .build();
            return client.send(request, BodyHandlers.ofString()).body();
        }
    }

    private static URI apiUri() {
        return LAB.lab().apiUris().getFirst();
    }
}
