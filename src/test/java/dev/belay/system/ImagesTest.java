package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that an image added on one server is replicated, so that a VM can also boot on the other
 * server.
 */
@Tag("guests")
class ImagesTest {
    private static final String IMAGES_PATH = "/api/v1/images";
    private static final String VM_PATH = "/api/v1/vms/imaged";
    private static final String BOOT_MESSAGE = "booted from the image";

    /**
     * Boot code that prints a string to the serial port and halts. The string must directly follow
     * the code.
     */
    private static final String BOOT_CODE = "fc31c08ed8be167cbaf803ac84c07403eeebf8f4ebfd";

    @RegisterExtension static final LabExtension LAB = new LabExtension("images");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void vmBootsSameImageOnEachServer(@TempDir Path directory) throws IOException {
        addImage("boot", writeBootDisk(directory));
        addImage("notes", writeIso(directory));
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(callApi("GET", IMAGES_PATH, "").body())
                                .hasSize(2)
                                .allSatisfy(image ->
                                        assertThat(image.path("servers"))
                                                .as("%s", image)
                                                .hasSize(2)));

        var response =
                callApi(
                        "POST",
                        "/api/v1/vms",
                        """
                        {"name": "imaged", "memoryMiB": 64,
                         "disks": [{"name": "root", "kind": "mirrored", "image": "boot"}],
                         "cdroms": [{"name": "cd", "image": "notes"}]}\
                        """);
        assertThat(response.status()).as(response.errorText()).isEqualTo(201);
        awaitBooted();
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        cluster.vm("imaged").path("protection").asString().equals("PROTECTED"));
        assertThat(callApi("DELETE", IMAGES_PATH + "/boot", "").errorText())
                .contains("in use by VM imaged");

        var server = cluster.serverOf("imaged");
        LAB.lab().cutPower(server);

        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.serverOf("imaged").equals(cluster.otherServer(server)));
        awaitBooted();
    }

    private static void awaitBooted() {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        RawApi.getText(LAB.lab(), VM_PATH + "/console").contains(BOOT_MESSAGE));
    }

    private static void addImage(String name, Path file) {
        assertThat(callApi("PUT", IMAGES_PATH + "/" + name + "?from=" + file, "").status())
                .isEqualTo(200);
    }

    private static RawApi.Response callApi(String method, String path, String json) {
        return RawApi.call(LAB.lab(), method, path, json);
    }

    private static Path writeBootDisk(Path directory) throws IOException {
        var disk = new byte[1 << 20];
        var program = HexFormat.of().parseHex(BOOT_CODE);
        System.arraycopy(program, 0, disk, 0, program.length);
        var text = (BOOT_MESSAGE + "\r\n").getBytes(StandardCharsets.US_ASCII);
        System.arraycopy(text, 0, disk, program.length, text.length);
        disk[510] = 0x55;
        disk[511] = (byte) 0xaa;
        return Files.write(directory.resolve("boot.img"), disk);
    }

    private static Path writeIso(Path directory) throws IOException {
        var iso = new byte[20 * 2048];
        System.arraycopy("\1CD001".getBytes(StandardCharsets.US_ASCII), 0, iso, 0x8000, 6);
        return Files.write(directory.resolve("notes.iso"), iso);
    }
}
