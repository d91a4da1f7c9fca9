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

/** An image that one server was given is on the other one, too: a VM boots it there. */
@Tag("guests")
class ImagesTest {
    private static final String IMAGES = "/api/v1/images";
    private static final String VM = "/api/v1/vms/imaged";
    private static final String TEXT = "booted from the image";

    /** Writes the text behind it to the serial port, and stands still. */
    private static final String PROGRAM = "fc31c08ed8be167cbaf803ac84c07403eeebf8f4ebfd";

    @RegisterExtension static final LabExtension LAB = new LabExtension("images");

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void aVmBootsTheSameImageOnEachServer(@TempDir Path folder) throws IOException {
        add("boot", disk(folder));
        add("notes", medium(folder));
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(call("GET", IMAGES, "").body())
                                .hasSize(2)
                                .allSatisfy(image ->
                                        assertThat(image.path("servers"))
                                                .as("%s", image)
                                                .hasSize(2)));

        var created =
                call(
                        "POST",
                        "/api/v1/vms",
                        """
                        {"name": "imaged", "memoryMiB": 64,
                         "disks": [{"name": "root", "kind": "mirrored", "image": "boot"}],
                         "cdroms": [{"name": "cd", "image": "notes"}]}\
                        """);
        assertThat(created.status()).as(created.detail()).isEqualTo(201);
        awaitBooted();
        await().atMost(Cluster.PATIENCE)
                .until(() -> cluster.vm("imaged").path("protection").asText().equals("PROTECTED"));
        assertThat(call("DELETE", IMAGES + "/boot", "").detail()).contains("in use by VM imaged");

        var server = cluster.server("imaged");
        LAB.lab().kill(server);

        await().atMost(Cluster.PATIENCE)
                .until(() -> cluster.server("imaged").equals(cluster.other(server)));
        awaitBooted();
    }

    private static void awaitBooted() {
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> Api.text(LAB.lab(), VM + "/console").contains(TEXT));
    }

    private static void add(String name, Path file) {
        assertThat(call("PUT", IMAGES + "/" + name + "?from=" + file, "").status()).isEqualTo(200);
    }

    private static Api.Answer call(String method, String path, String json) {
        return Api.call(LAB.lab(), method, path, json);
    }

    private static Path disk(Path folder) throws IOException {
        var disk = new byte[1 << 20];
        var program = HexFormat.of().parseHex(PROGRAM);
        System.arraycopy(program, 0, disk, 0, program.length);
        var text = (TEXT + "\r\n").getBytes(StandardCharsets.US_ASCII);
        System.arraycopy(text, 0, disk, program.length, text.length);
        disk[510] = 0x55;
        disk[511] = (byte) 0xaa;
        return Files.write(folder.resolve("boot.img"), disk);
    }

    private static Path medium(Path folder) throws IOException {
        var medium = new byte[20 * 2048];
        System.arraycopy("\1CD001".getBytes(StandardCharsets.US_ASCII), 0, medium, 0x8000, 6);
        return Files.write(folder.resolve("notes.iso"), medium);
    }
}
