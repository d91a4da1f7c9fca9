package dev.belay.feature.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.belay.cli.image.ImageCommand;
import dev.belay.http.TestNode;
import dev.belay.os.Sha256;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests image uploads, and downloads from a web server on the loopback interface. */
@Timeout(300)
class ImageTransferTest {
    private static final String IMAGES_PATH = "/api/v1/images";
    private static final String CONTENT = "0123456789".repeat(1_000_000);

    private final AtomicLong freeBytes = new AtomicLong(1L << 40);
    private final List<Long> addedImageSizes = new CopyOnWriteArrayList<>();
    private final Path uploadDirectory;
    private final TestNode node;
    private final HttpServer webServer;

    ImageTransferTest(@TempDir Path directory) throws IOException {
        uploadDirectory = directory.resolve("uploads");
        node =
                new TestNode(cluster -> {
                    cluster.imageTransfer =
                            Optional.of(new ImageTransfer(uploadDirectory, _ -> freeBytes.get()));
                    cluster.onImageAdded =
                            file -> addedImageSizes.add(Path.of(file).toFile().length());
                });
        webServer = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        Map.of("/moved", "/whole", "/loop", "/loop", "/file", directory.toUri().toString())
                .forEach((path, redirectTarget) ->
                        webServer.createContext(
                                path,
                                exchange -> {
                                    exchange.getResponseHeaders().add("Location", redirectTarget);
                                    exchange.sendResponseHeaders(302, -1);
                                    exchange.close();
                                }));
        Map.of("/whole", 0, "/short", 1)
                .forEach((path, missingBytes) ->
                        webServer.createContext(
                                path,
                                exchange -> {
                                    exchange.sendResponseHeaders(
                                            200, CONTENT.length() + missingBytes);
                                    exchange.getResponseBody()
                                            .write(CONTENT.getBytes(StandardCharsets.UTF_8));
                                    exchange.close();
                                }));
        webServer.start();
    }

    @AfterEach
    void closeAndAssertNoTemporaryFiles() {
        try (node) {
            webServer.stop(0);
            await().atMost(Duration.ofMinutes(1)).until(() -> temporaryFileCount() == 0);
        }
    }

    private int temporaryFileCount() {
        return Optional.ofNullable(uploadDirectory.toFile().list())
                .map(names -> names.length)
                .orElse(0);
    }

    private String download(String path) {
        return node.send(
                        "PUT",
                        IMAGES_PATH
                                + "/a?allowLocal=true&url=http://127.0.0.1:"
                                + webServer.getAddress().getPort()
                                + path,
                        "",
                        "")
                .raw()
                .body();
    }

    @Test
    void uploadMayExceedRequestBodyLimit() {
        assertThat(
                        node.send(
                                        "POST",
                                        IMAGES_PATH + "/a/upload",
                                        "application/octet-stream",
                                        CONTENT)
                                .raw()
                                .body())
                .contains("\"done\":true");
        assertThat(addedImageSizes).containsExactly((long) CONTENT.length());
        assertThat(node.get("/api/v1/tasks").body().at("/0/state").asString()).isEqualTo("DONE");
    }

    @Test
    void abortedUploadAddsNoImageAndDoesNotBlockLaterUploads() throws IOException {
        for (int i = 0; i < 5; i++) {
            try (var socket = new Socket("127.0.0.1", node.port())) {
                socket.getOutputStream()
                        .write(
                                ("POST "
                                                + IMAGES_PATH
                                                + "/a/upload HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                                                + (i % 2 == 0
                                                        ? "Content-Length: 999999"
                                                        : "Transfer-Encoding: chunked")
                                                + "\r\n\r\n4\r\nhalf\r\n")
                                        .getBytes(StandardCharsets.UTF_8));
                await().atMost(Duration.ofMinutes(1)).until(() -> temporaryFileCount() == 1);
            }
            await().atMost(Duration.ofMinutes(1)).until(() -> temporaryFileCount() == 0);
        }
        assertThat(addedImageSizes).isEmpty();
    }

    @Test
    void refusesTransferWhenDiskIsFull() {
        freeBytes.set(100 << 20);

        assertThat(
                        node.send(
                                        "POST",
                                        IMAGES_PATH + "/a/upload",
                                        "application/octet-stream",
                                        "small")
                                .body()
                                .path("detail")
                                .asString())
                .contains("only 100 MiB are free");
        assertThat(download("/whole")).contains("only 100 MiB are free");
        assertThat(addedImageSizes).isEmpty();
    }

    @Test
    void addsImageOnlyIfDownloadCompletes() {
        assertThat(download("/missing")).contains("status 404");
        assertThat(download("/loop")).contains("more than 5 times");
        assertThat(download("/file")).contains("not HTTP or HTTPS");
        assertThat(download("/short")).contains("Cannot download", "truncated");
        assertThat(
                        node.send("PUT", IMAGES_PATH + "/a?url=" + uploadDirectory.toUri(), "", "")
                                .status())
                .isEqualTo(400);
        assertThat(addedImageSizes).isEmpty();

        assertThat(download("/moved")).contains("\"done\":true");
        assertThat(addedImageSizes).containsExactly((long) CONTENT.length());
    }

    private String addWithCli(String arguments) {
        var output = new StringWriter();
        var writer = new PrintWriter(output, true);
        int exitCode =
                new CommandLine(new ImageCommand(_ -> Optional.empty()))
                        .setOut(writer)
                        .setErr(writer)
                        .execute("add %s --api %s".formatted(arguments, node.uri()).split(" ", -1));
        return "exit " + exitCode + ": " + output;
    }

    @Test
    void verifiesChecksumForEverySource(@TempDir Path directory) throws IOException {
        var file = Files.writeString(directory.resolve("image"), CONTENT);
        var url = "http://127.0.0.1:" + webServer.getAddress().getPort() + "/whole";
        var correctChecksum = Sha256.hex(CONTENT);
        var wrongChecksum = "0".repeat(64);

        for (var source :
                List.of(file + " --as a", file + " --upload --as b", url + " --allow-local")) {
            addedImageSizes.clear();
            assertThat(addWithCli(source + " --sha256 " + wrongChecksum))
                    .contains("exit 1", correctChecksum, wrongChecksum);
            assertThat(addedImageSizes).isEmpty();
            assertThat(addWithCli(source + " --sha256 " + correctChecksum.toUpperCase(Locale.ROOT)))
                    .startsWith("exit 0");
            assertThat(addedImageSizes).containsExactly((long) CONTENT.length());
        }
        assertThat(file).exists();
        assertThat(addWithCli(directory + " --as c --sha256 " + correctChecksum))
                .contains("not a regular file");
        assertThat(addWithCli(file + " --sha256 abc")).contains("64 hexadecimal digits");
        assertThat(download("/whole&sha256=")).contains("64 hexadecimal digits");
    }

    /**
     * A node normally refuses to download from its own API. With {@code --allow-local}, the node
     * sends the request, and the API must treat that request as anonymous.
     */
    @Test
    void downloadFromOwnApiIsRefusedAndNeverAuthenticatedAsRoot() {
        node.inviteViewer("ada");
        var url = node.uri() + "/api/v1/users";

        assertThat(addWithCli(url)).contains("exit 1", "loopback");
        assertThat(addWithCli(url + " --allow-local")).contains("exit 1", "status 401");
        assertThat(addedImageSizes).isEmpty();
    }

    @Test
    void errorShowsImageNameInsteadOfTemporaryFile() {
        assertThat(
                        node.send(
                                        "POST",
                                        IMAGES_PATH + "/a.txt/upload",
                                        "application/octet-stream",
                                        "text")
                                .body()
                                .path("detail")
                                .asString())
                .contains("file 'a.txt' is");
    }
}
