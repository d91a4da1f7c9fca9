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
 * What people see of a guest without virtio, and type into it, before and after its server is lost.
 */
@Tag("guests")
class ScreenTest {
    private static final String VM = "seen";

    @RegisterExtension static final LabExtension LAB = new LabExtension("screen");

    private final Cluster cluster = new Cluster(LAB.lab());

    /** The picture of a screen on which nothing happens differs by its cursor at most. */
    private record Picture(int width, int height, long bright) {
        static Picture of(byte[] png) throws IOException {
            var image = ImageIO.read(new ByteArrayInputStream(png));
            long bright = 0;
            for (int y = 0; y < image.getHeight(); y++) {
                for (int x = 0; x < image.getWidth(); x++) {
                    bright += (image.getRGB(x, y) & 0xffffff) == 0 ? 0 : 1;
                }
            }
            return new Picture(image.getWidth(), image.getHeight(), bright);
        }
    }

    @Test
    void aKeyChangesThePictureThroughAnyNodeAndAfterAFailover(@TempDir Path folder)
            throws Exception {
        var created =
                Api.call(
                        LAB.lab(),
                        "POST",
                        "/api/v1/vms",
                        """
                        {"name": "%s", "memoryMiB": 64, "level": "system",
                         "disks": [{"name": "root", "kind": "mirrored", "bus": "sata", "image": "%s"}],
                         "nics": [{"bridge": "br0", "model": "e1000e"}]}\
                        """
                                .formatted(VM, typewriter(folder)));
        assertThat(created.status()).as(created.detail()).isEqualTo(201);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.vm(VM).path("protection").asText().equals("PROTECTED"));

        for (var api : LAB.lab().apis()) {
            typeAndLook(api);
        }
        var first = cluster.server(VM);
        LAB.lab().kill(first);
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.server(VM).equals(cluster.other(first)));
        typeAndLook(LAB.lab().apis().getFirst());
    }

    /** The image of a guest that writes on its screen what is typed, and does nothing else. */
    private static Path typewriter(Path folder) throws IOException {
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
        return Files.write(folder.resolve("typewriter.img"), image);
    }

    private static void typeAndLook(URI api) throws Exception {
        // A server that has just taken over shows its screen in a moment.
        var before =
                await().atMost(Cluster.PATIENCE)
                        .ignoreExceptions()
                        .until(() -> picture(api), picture -> picture.width() > 0);
        try (var viewer = new Viewer(api.resolve("/api/v1/vms/" + VM + "/screen"))) {
            assertThat(viewer.width()).isEqualTo(before.width());
            await().atMost(Cluster.PATIENCE)
                    .until(() -> {
                        viewer.press('m');
                        return picture(api).bright() > before.bright() + 50;
                    });
        }
    }

    private static Picture picture(URI api) throws IOException, InterruptedException {
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(api.resolve("/api/v1/vms/" + VM + "/screenshot"))
                            .build();
            var response = client.send(request, BodyHandlers.ofByteArray());
            if (response.statusCode() != 200) {
                throw new IOException("The answer has status " + response.statusCode());
            }
            return Picture.of(response.body());
        }
    }
}
