package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests remote screen and keyboard access before and after a failover. The guest uses no virtio
 * devices.
 */
@Tag("guests")
class ScreenTest {
    private static final String VM = "echo";

    @RegisterExtension static final LabExtension LAB = new LabExtension("screen");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    /** On an idle screen, only the blinking cursor changes {@code litPixels}. */
    private record Screenshot(int width, int height, long litPixels) {
        static Screenshot of(byte[] png) throws IOException {
            var image = ImageIO.read(new ByteArrayInputStream(png));
            long litPixels = 0;
            for (int y = 0; y < image.getHeight(); y++) {
                for (int x = 0; x < image.getWidth(); x++) {
                    litPixels += (image.getRGB(x, y) & 0xffffff) == 0 ? 0 : 1;
                }
            }
            return new Screenshot(image.getWidth(), image.getHeight(), litPixels);
        }
    }

    @Test
    void typingWorksThroughEveryNodeAndAfterFailover(@TempDir Path directory) throws Exception {
        var response =
                RawApi.call(
                        LAB.lab(),
                        "POST",
                        "/api/v1/vms",
                        """
                        {"name": "%s", "memoryMiB": 64, "level": "system",
                         "disks": [{"name": "root", "kind": "mirrored", "bus": "sata", "image": "%s"}],
                         "nics": [{"bridge": "br0", "model": "e1000e"}]}\
                        """
                                .formatted(VM, writeEchoImage(directory)));
        assertThat(response.status()).as(response.errorText()).isEqualTo(201);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("protection").asString().equals("PROTECTED"));

        for (var apiUri : LAB.lab().apiUris()) {
            assertTypingChangesScreen(apiUri);
        }
        var originalServer = cluster.serverOf(VM);
        LAB.lab().cutPower(originalServer);
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.serverOf(VM).equals(cluster.otherServer(originalServer)));
        assertTypingChangesScreen(LAB.lab().apiUris().getFirst());
    }

    /** Writes the image of a guest that only echoes typed keys to its screen. */
    private static Path writeEchoImage(Path directory) throws IOException {
        var image = new byte[1024 * 1024];
        byte[] program = {
            0x30,
            (byte) 0xe4, // xor ah, ah: wait for a key
            (byte) 0xcd,
            0x16, // int 0x16
            (byte) 0xb4,
            0x0e, // mov ah, 0x0e: write it
            (byte) 0xcd,
            0x10, // int 0x10
            (byte) 0xeb,
            (byte) 0xf6 // jmp to the beginning
        };
        System.arraycopy(program, 0, image, 0, program.length);
        image[510] = 0x55;
        image[511] = (byte) 0xaa;
        return Files.write(directory.resolve("echo.img"), image);
    }

    private static void assertTypingChangesScreen(URI apiUri) throws Exception {
        // Retry, because the screen is briefly unavailable after a failover.
        var initialScreen =
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> takeScreenshot(apiUri), screenshot -> screenshot.width() > 0);
        try (var viewer = new MinimalVncClient(apiUri.resolve("/api/v1/vms/" + VM + "/screen"))) {
            assertThat(viewer.screenWidth()).isEqualTo(initialScreen.width());
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() -> {
                        viewer.pressKey('m');
                        return takeScreenshot(apiUri).litPixels() > initialScreen.litPixels() + 50;
                    });
        }
    }

    private static Screenshot takeScreenshot(URI apiUri) throws IOException, InterruptedException {
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(apiUri.resolve("/api/v1/vms/" + VM + "/screenshot"))
                            .build();
            var response = client.send(request, BodyHandlers.ofByteArray());
            if (response.statusCode() != 200) {
                throw new IOException("The response has status " + response.statusCode());
            }
            return Screenshot.of(response.body());
        }
    }
}
