package dev.belay.http;

import dev.belay.os.Sha256;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.JarURLConnection;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import org.apache.pekko.http.javadsl.model.ContentType;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpCharsets;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.MediaTypes;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.http.javadsl.server.AllDirectives;
import org.apache.pekko.http.javadsl.server.PathMatchers;
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.util.ByteString;

/**
 * The page for people, from this node's own jars. It holds no secret, so everybody may have it.
 *
 * <p>All is read at the start: a disk that stands still later does not matter. A browser asks each
 * time whether a file has changed, by what is in it: the times of files in our jars never change.
 */
final class ConsoleFiles extends AllDirectives {
    private static final String FOLDER = "/dev/belay/console/";
    private static final String FIRST = "index.html";
    private static final String LIBRARY = "lit-html.js";
    private static final String VIEWER = "/dev/belay/novnc/package/";
    private static final String TERMINAL = "/dev/belay/xterm/package/";

    static final List<String> OWN =
            List.of(
                    FIRST,
                    "style.css",
                    "icon.svg",
                    "accounts.js",
                    "activity.js",
                    "admin.js",
                    "app.js",
                    "background.js",
                    "backups-page.js",
                    "backups.js",
                    "change.js",
                    "cluster.js",
                    "devices.js",
                    "guest.js",
                    "import.js",
                    "load.js",
                    "map.js",
                    "new-vm.js",
                    "orders.js",
                    "overview.js",
                    "paste.js",
                    "screen.js",
                    "server.js",
                    "storage.js",
                    "tasks.js",
                    "terminal.js",
                    "timeline.js",
                    "types.js",
                    "ui.js",
                    "upload.js",
                    "vm.js",
                    "what-if.js",
                    "words.js");

    /** Nothing from elsewhere, no script in the page itself, and in no other site's frame. */
    private static final List<HttpHeader> ALWAYS =
            List.of(
                    RawHeader.create("Cache-Control", "no-cache"),
                    RawHeader.create(
                            "Content-Security-Policy",
                            "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'"),
                    RawHeader.create("X-Content-Type-Options", "nosniff"));

    private final Map<String, StoredFile> files = new HashMap<>();

    private record StoredFile(ContentType type, ByteString bytes, String tag) {
        private static StoredFile read(String name, String resource) {
            try (var in = ConsoleFiles.class.getResourceAsStream(resource)) {
                var bytes = Objects.requireNonNull(in, resource).readAllBytes();
                var hash = Sha256.digest().digest(bytes);
                return new StoredFile(
                        type(name),
                        ByteString.fromArray(bytes),
                        "\"" + HexFormat.of().formatHex(hash, 0, 16) + "\"");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private static ContentType type(String name) {
            return switch (name.substring(name.lastIndexOf('.'))) {
                case ".html" -> ContentTypes.TEXT_HTML_UTF8;
                case ".css" -> MediaTypes.TEXT_CSS.toContentType(HttpCharsets.UTF_8);
                case ".js", ".mjs" ->
                        MediaTypes.APPLICATION_JAVASCRIPT.toContentType(HttpCharsets.UTF_8);
                case ".svg" -> MediaTypes.IMAGE_SVG_XML.toContentType();
                default -> throw new IllegalArgumentException(name);
            };
        }
    }

    ConsoleFiles() {
        OWN.forEach(name -> files.put(name, StoredFile.read(name, FOLDER + name)));
        files.put(
                LIBRARY,
                StoredFile.read(
                        LIBRARY,
                        "/META-INF/resources/_static/lit-html/%s/%s"
                                .formatted(version("org.mvnpm/lit-html"), LIBRARY)));
        for (var name : List.of("uPlot.esm.js", "uPlot.min.css")) {
            files.put(
                    name,
                    StoredFile.read(
                            name,
                            "/META-INF/resources/webjars/uplot/%s/dist/%s"
                                    .formatted(version("org.webjars.npm/uplot"), name)));
        }
        viewer();
        terminal();
    }

    /** Reads the terminal for guests' serial consoles. */
    private void terminal() {
        for (var name : List.of("lib/xterm.mjs", "css/xterm.css")) {
            files.put("xterm/" + name, StoredFile.read(name, TERMINAL + name));
        }
    }

    /** Reads the viewer of guests' screens. */
    private void viewer() {
        var first =
                Objects.requireNonNull(
                        ConsoleFiles.class.getResource(VIEWER + "core/rfb.js"), VIEWER);
        try {
            var connection = first.openConnection();
            if (connection instanceof JarURLConnection packed) {
                packed.setUseCaches(false);
                try (var jar = packed.getJarFile()) {
                    jar.stream().map(entry -> "/" + entry.getName()).forEach(this::viewer);
                }
            } else {
                var folder = Path.of(first.toURI()).resolve("../..").normalize();
                try (var found = Files.walk(folder)) {
                    found.map(file -> VIEWER + folder.relativize(file)).forEach(this::viewer);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (URISyntaxException e) {
            throw new IllegalStateException("Invalid resource URI", e);
        }
    }

    private void viewer(String resource) {
        if (resource.startsWith(VIEWER) && resource.endsWith(".js")) {
            files.put(
                    "novnc/" + resource.substring(VIEWER.length()),
                    StoredFile.read(resource, resource));
        }
    }

    /** A library's path has its version, which only the parent POM names. */
    private static String version(String artifact) {
        var about = "/META-INF/maven/" + artifact + "/pom.properties";
        try (var in = ConsoleFiles.class.getResourceAsStream(about)) {
            var properties = new Properties();
            properties.load(Objects.requireNonNull(in, about));
            return Objects.requireNonNull(properties.getProperty("version"), about);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    Route route() {
        return concat(
                pathSingleSlash(() -> file(FIRST)),
                pathPrefix(
                        "console",
                        () ->
                                path(
                                        PathMatchers.remaining(),
                                        name ->
                                                files.containsKey(name) && !name.equals(FIRST)
                                                        ? file(name)
                                                        : reject())));
    }

    private Route file(String name) {
        var file = Objects.requireNonNull(files.get(name));
        return get(() -> extractRequest(request -> complete(answer(request, file))));
    }

    private static HttpResponse answer(HttpRequest request, StoredFile file) {
        boolean isKnown =
                request.getHeader("If-None-Match")
                        .filter(tags -> tags.value().contains(file.tag()))
                        .isPresent();
        var response =
                isKnown
                        ? HttpResponse.create().withStatus(304)
                        : HttpResponse.create()
                                .withEntity(HttpEntities.create(file.type(), file.bytes()));
        return response.addHeaders(ALWAYS).addHeader(RawHeader.create("ETag", file.tag()));
    }
}
