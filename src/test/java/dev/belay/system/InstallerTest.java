package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.programs.DebianGuest;
import java.awt.Color;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Boots the Debian installer in a UEFI VM with an emulated disk and NIC, and answers a prompt.
 * Screenshots are kept in {@code target}.
 */
@Tag("guests")
class InstallerTest {
    private static final String VM_PATH = "/api/v1/vms/new";
    private static final char ENTER_KEYSYM = 0xff0d;

    /**
     * The installer highlights the selected option with a red bar, which covers more than this
     * number of pixels.
     */
    private static final int MIN_HIGHLIGHT_PIXELS = 1000;

    @RegisterExtension static final LabExtension LAB = new LabExtension("installer");

    @Test
    void showsLanguagePromptAndAdvancesOnEnter() throws Exception {
        var response =
                RawApi.call(
                        LAB.lab(),
                        "POST",
                        "/api/v1/vms",
                        """
                        {"name": "new", "memoryMiB": 1024, "firmware": "uefi",
                         "disks": [{"name": "root", "kind": "mirrored", "bus": "sata", "sizeMiB": 4096}],
                         "cdroms": [{"name": "install", "image": "%s"}],
                         "nics": [{"bridge": "br0", "model": "e1000e"}]}\
                        """
                                .formatted(System.getenv("BELAY_GUEST_INSTALLER")));
        assertThat(response.status()).as(response.errorText()).isEqualTo(201);

        int firstPromptHash = awaitPrompt("installer-1.png", 0);
        try (var viewer = new MinimalVncClient(vmUri("/screen"))) {
            viewer.pressKey(ENTER_KEYSYM);
            awaitPrompt("installer-2.png", firstPromptHash);
        }
    }

    /** Waits until the screen settles on a new prompt. Returns the hash of the screenshot. */
    private static int awaitPrompt(String fileName, int previousPromptHash) {
        var lastHash = new AtomicInteger();
        await().atMost(DebianGuest.BOOT_TIMEOUT)
                .pollInterval(Duration.ofSeconds(3))
                .ignoreExceptions()
                .until(() -> {
                    var pixels = captureScreen(Path.of("target", fileName));
                    int hash = Arrays.hashCode(pixels);
                    return lastHash.getAndSet(hash) == hash
                            && hash != previousPromptHash
                            && Arrays.stream(pixels).filter(InstallerTest::isRed).count()
                                    > MIN_HIGHLIGHT_PIXELS;
                });
        return lastHash.get();
    }

    private static boolean isRed(int pixel) {
        var color = new Color(pixel);
        return color.getRed() > 150 && color.getGreen() < 50 && color.getBlue() < 50;
    }

    private static int[] captureScreen(Path file) throws IOException, InterruptedException {
        try (var client = HttpClient.newHttpClient()) {
            Files.write(
                    file,
                    client.send(
                                    HttpRequest.newBuilder(vmUri("/screenshot")).build(),
                                    BodyHandlers.ofByteArray())
                            .body());
        }
        var image = ImageIO.read(file.toFile());
        return image.getRGB(0, 0, image.getWidth(), image.getHeight(), null, 0, image.getWidth());
    }

    private static URI vmUri(String path) {
        return LAB.lab().apiUris().getFirst().resolve(VM_PATH + path);
    }
}
