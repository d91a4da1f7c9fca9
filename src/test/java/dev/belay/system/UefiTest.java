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

/** UEFI's own shell reads the media in its CD drive, before and after its server is lost. */
@Tag("guests")
class UefiTest {
    private static final String VM = "/api/v1/vms/modern";
    private static final String DRIVE = VM + "/cdroms/install";
    private static final String FIRST = "the first medium";
    private static final String SECOND = "the other medium";

    @RegisterExtension static final LabExtension LAB = new LabExtension("uefi");

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void itsShellReadsEachMediumAndGoesOnAfterAFailover(@TempDir Path folder) throws Exception {
        var created =
                call(
                        "POST",
                        "/api/v1/vms",
                        """
                        {"name": "modern", "memoryMiB": 256, "firmware": "uefi",
                         "disks": [{"name": "root", "kind": "mirrored", "sizeMiB": 8}],
                         "cdroms": [{"name": "install", "image": "%s"}],
                         "nics": [{"bridge": "br0"}]}\
                        """
                                .formatted(medium(folder, FIRST)));
        assertThat(created.status()).as(created.detail()).isEqualTo(201);
        awaitRead(FIRST);

        var other = "{\"image\": \"%s\"}".formatted(medium(folder, SECOND));
        var inserted = call("PUT", DRIVE, other);
        assertThat(inserted.status()).as(inserted.detail()).isEqualTo(202);
        awaitRead(SECOND);

        assertThat(call("POST", VM + "/protect?level=system", "").status()).isEqualTo(202);
        await().atMost(Cluster.PATIENCE)
                .until(() -> cluster.vm("modern").path("state").asText().equals("Lockstep"));
        assertThat(call("DELETE", DRIVE, "").detail()).contains("in lockstep");

        // What the second copy's console says begins with lockstep.
        var server = cluster.server("modern");
        LAB.lab().kill(server);
        await().atMost(Cluster.PATIENCE)
                .until(() -> cluster.server("modern").equals(cluster.other(server)));
        awaitRead(SECOND);
    }

    private static Api.Answer call(String method, String path, String json) {
        return Api.call(LAB.lab(), method, path, json);
    }

    private static Path medium(Path folder, String text) throws IOException {
        return Files.writeString(folder.resolve(text.split(" ")[1] + ".iso"), text.repeat(4096));
    }

    /** The drive is the first of its devices with blocks; the shell shows them as text, too. */
    private static void awaitRead(String text) {
        var read = "dblk blk0 0 1\r".getBytes(StandardCharsets.US_ASCII);
        try (var client = HttpClient.newHttpClient()) {
            // Kept open meanwhile: the guest reads slowly, and hears nothing from a line that is
            // shut.
            var line = new AtomicReference<WebSocket>();
            await().atMost(Cluster.PATIENCE)
                    .pollInterval(Duration.ofSeconds(3))
                    .ignoreExceptions()
                    .until(() -> {
                        if (line.get() == null || line.get().isOutputClosed()) {
                            line.set(open(client));
                        }
                        line.get().sendBinary(ByteBuffer.wrap(read), true).get();
                        return console().contains(text);
                    });
            client.shutdownNow();
        }
    }

    private static WebSocket open(HttpClient client) throws Exception {
        var address = api().resolve(VM + "/console/stream").toString().replaceFirst("^http", "ws");
        return client.newWebSocketBuilder()
                .buildAsync(URI.create(address), new WebSocket.Listener() {})
                .get();
    }

    private static String console() throws IOException, InterruptedException {
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(api().resolve(VM + "/console?lines=10000")).build();
            return client.send(request, BodyHandlers.ofString()).body();
        }
    }

    private static URI api() {
        return LAB.lab().apis().getFirst();
    }
}
