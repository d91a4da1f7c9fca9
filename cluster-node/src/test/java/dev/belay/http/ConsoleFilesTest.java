package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ConsoleFilesTest {
    private static final Path CONSOLE_DIRECTORY = Path.of("src/main/resources/dev/belay/console");

    private static final Pattern ASSET_REFERENCE =
            Pattern.compile("(?:from '\\./|src=\"console/|href=\"console/)([^'\"]+)");

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private HttpResponse<String> get(String path, String... headers)
            throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(node.uri().resolve(path));
        if (headers.length > 0) {
            request.headers(headers);
        }
        return node.client.send(request.build(), BodyHandlers.ofString());
    }

    @Test
    void servesAllReferencedFilesAndUsesNoExternalUrls() throws Exception {
        try (var files = Files.list(CONSOLE_DIRECTORY)) {
            assertThat(files.map(file -> file.getFileName().toString()))
                    .containsExactlyInAnyOrderElementsOf(WebConsoleFiles.APP_FILES);
        }
        var paths = new ArrayList<String>();
        for (var name : WebConsoleFiles.APP_FILES) {
            var text = Files.readString(CONSOLE_DIRECTORY.resolve(name));
            assertThat(text.replace("http://www.w3.org/2000/svg", ""))
                    .as(name)
                    .doesNotContain("http://", "https://");
            ASSET_REFERENCE.matcher(text).results().forEach(match -> paths.add(match.group(1)));
        }
        assertThat(paths).contains("app.js", "lit-html.js", "style.css");
        for (var path : paths) {
            assertThat(get("/console/" + path).statusCode()).as(path).isEqualTo(200);
        }
    }

    @Test
    void servesVncViewerWithDependencies() throws Exception {
        assertThat(get("/console/novnc/core/rfb.js").statusCode()).isEqualTo(200);
        assertThat(get("/console/novnc/vendor/pako/lib/zlib/inflate.js").statusCode())
                .isEqualTo(200);
        assertThat(get("/console/novnc/package.json").statusCode()).isEqualTo(404);
    }

    /** Browsers run only modules that are served with a JavaScript content type. */
    @Test
    void servesTerminalWithStylesheet() throws Exception {
        assertThat(get("/console/xterm/lib/xterm.mjs").headers().firstValue("Content-Type"))
                .hasValue("application/javascript; charset=UTF-8");
        assertThat(get("/console/xterm/css/xterm.css").statusCode()).isEqualTo(200);
    }

    @Test
    void supportsRevalidationWithEtag() throws Exception {
        var response = get("/");
        var etag = response.headers().firstValue("ETag").orElseThrow();

        assertThat(response.statusCode()).isEqualTo(200);
        assertThat(response.headers().firstValue("Content-Type"))
                .hasValue("text/html; charset=UTF-8");
        assertThat(response.headers().firstValue("Cache-Control")).hasValue("no-cache");
        assertThat(get("/", "If-None-Match", etag).statusCode()).isEqualTo(304);
        assertThat(get("/", "If-None-Match", "\"old\"").statusCode()).isEqualTo(200);
    }

    @Test
    void setsContentSecurityPolicyAndBlocksPathTraversal() throws Exception {
        assertThat(get("/").headers().firstValue("Content-Security-Policy"))
                .hasValue("default-src 'self'; img-src 'self' data:; frame-ancestors 'none'");
        assertThat(get("/console/..%2Fhttp%2Fopenapi.yaml").statusCode()).isEqualTo(404);
    }
}
