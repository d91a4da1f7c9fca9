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
 * Serves the web console's static files from this node's jars. The files contain no secrets, so
 * they need no authentication.
 *
 * <p>All files are loaded at startup, so the console keeps working if the disk hangs later.
 * Browsers detect a changed file by its content hash. Timestamps would not work, because they are
 * the same in every build of Belay's jars.
 */
final class WebConsoleFiles extends AllDirectives {
    private static final String CONSOLE_DIRECTORY = "/dev/belay/console/";
    private static final String INDEX_FILE = "index.html";
    private static final String LIT_HTML_FILE = "lit-html.js";
    private static final String NOVNC_DIRECTORY = "/dev/belay/novnc/package/";
    private static final String XTERM_DIRECTORY = "/dev/belay/xterm/package/";

    static final List<String> APP_FILES =
            List.of(
                    INDEX_FILE,
                    "style.css",
                    "icon.svg",
                    "accounts.js",
                    "activity-log.js",
                    "activity.js",
                    "addresses.js",
                    "admin.js",
                    "alert-channels.js",
                    "app.js",
                    "background.js",
                    "backup-files.js",
                    "backup-jobs.js",
                    "backups-page.js",
                    "backups.js",
                    "bulk.js",
                    "capacity.js",
                    "change.js",
                    "cluster-actions.js",
                    "cluster.js",
                    "devices.js",
                    "guest.js",
                    "import.js",
                    "links.js",
                    "load.js",
                    "login-move.js",
                    "map.js",
                    "menu.js",
                    "new-vm.js",
                    "nodes.js",
                    "oidc.js",
                    "orders.js",
                    "overview.js",
                    "paste.js",
                    "preview.js",
                    "providers.js",
                    "explain.js",
                    "headline.js",
                    "health-check.js",
                    "remedies.js",
                    "restore-tests.js",
                    "screen.js",
                    "server.js",
                    "sidebar.js",
                    "sites.js",
                    "storage.js",
                    "tasks.js",
                    "terminal.js",
                    "timeline.js",
                    "totp.js",
                    "types.js",
                    "ui.js",
                    "upload.js",
                    "vm-actions.js",
                    "vm-table.js",
                    "vm.js",
                    "what-if.js",
                    "words.js",
                    "yaml-editor.js");

    /** The security policy forbids external resources, inline scripts and framing. */
    private static final List<HttpHeader> COMMON_HEADERS =
            List.of(
                    RawHeader.create("Cache-Control", "no-cache"),
                    RawHeader.create(
                            "Content-Security-Policy",
                            "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'"),
                    RawHeader.create("X-Content-Type-Options", "nosniff"));

    /** Shared by all of a node's endpoints. */
    static final WebConsoleFiles INSTANCE = new WebConsoleFiles();

    private final Map<String, StaticFile> files = new HashMap<>();

    private record StaticFile(ContentType type, ByteString bytes, String etag) {
        private static StaticFile read(String name, String resource) {
            try (var in = WebConsoleFiles.class.getResourceAsStream(resource)) {
                var bytes = Objects.requireNonNull(in, resource).readAllBytes();
                var hash = Sha256.newDigest().digest(bytes);
                return new StaticFile(
                        contentTypeOf(name),
                        ByteString.fromArray(bytes),
                        "\"" + HexFormat.of().formatHex(hash, 0, 16) + "\"");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private static ContentType contentTypeOf(String name) {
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

    private WebConsoleFiles() {
        APP_FILES.forEach(name -> files.put(name, StaticFile.read(name, CONSOLE_DIRECTORY + name)));
        files.put(
                LIT_HTML_FILE,
                StaticFile.read(
                        LIT_HTML_FILE,
                        "/META-INF/resources/_static/lit-html/%s/%s"
                                .formatted(libraryVersion("org.mvnpm/lit-html"), LIT_HTML_FILE)));
        for (var name : List.of("uPlot.esm.js", "uPlot.min.css")) {
            files.put(
                    name,
                    StaticFile.read(
                            name,
                            "/META-INF/resources/webjars/uplot/%s/dist/%s"
                                    .formatted(libraryVersion("org.webjars.npm/uplot"), name)));
        }
        loadNoVnc();
        loadXterm();
    }

    /** Loads the terminal emulator for guests' serial consoles. */
    private void loadXterm() {
        for (var name : List.of("lib/xterm.mjs", "css/xterm.css")) {
            files.put("xterm/" + name, StaticFile.read(name, XTERM_DIRECTORY + name));
        }
    }

    /** Loads the viewer for guests' screens. */
    private void loadNoVnc() {
        var entryPoint =
                Objects.requireNonNull(
                        WebConsoleFiles.class.getResource(NOVNC_DIRECTORY + "core/rfb.js"),
                        NOVNC_DIRECTORY);
        try {
            var connection = entryPoint.openConnection();
            if (connection instanceof JarURLConnection jarConnection) {
                jarConnection.setUseCaches(false);
                try (var jar = jarConnection.getJarFile()) {
                    jar.stream().map(entry -> "/" + entry.getName()).forEach(this::loadNoVncFile);
                }
            } else {
                var directory = Path.of(entryPoint.toURI()).resolve("../..").normalize();
                try (var paths = Files.walk(directory)) {
                    paths.map(file -> NOVNC_DIRECTORY + directory.relativize(file))
                            .forEach(this::loadNoVncFile);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (URISyntaxException e) {
            throw new IllegalStateException("Invalid resource URI", e);
        }
    }

    private void loadNoVncFile(String resource) {
        if (resource.startsWith(NOVNC_DIRECTORY) && resource.endsWith(".js")) {
            files.put(
                    "novnc/" + resource.substring(NOVNC_DIRECTORY.length()),
                    StaticFile.read(resource, resource));
        }
    }

    /**
     * Reads a library's version from its Maven metadata, so that resource paths need not hard-code
     * it.
     */
    private static String libraryVersion(String artifact) {
        var pomProperties = "/META-INF/maven/" + artifact + "/pom.properties";
        try (var in = WebConsoleFiles.class.getResourceAsStream(pomProperties)) {
            var properties = new Properties();
            properties.load(Objects.requireNonNull(in, pomProperties));
            return Objects.requireNonNull(properties.getProperty("version"), pomProperties);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    Route route() {
        return concat(
                pathSingleSlash(() -> serveFile(INDEX_FILE)),
                pathPrefix(
                        "console",
                        () ->
                                path(
                                        PathMatchers.remaining(),
                                        name ->
                                                files.containsKey(name) && !name.equals(INDEX_FILE)
                                                        ? serveFile(name)
                                                        : reject())));
    }

    private Route serveFile(String name) {
        var file = Objects.requireNonNull(files.get(name));
        return get(() -> extractRequest(request -> complete(responseFor(request, file))));
    }

    private static HttpResponse responseFor(HttpRequest request, StaticFile file) {
        boolean isCachedByBrowser =
                request.getHeader("If-None-Match")
                        .filter(header -> header.value().contains(file.etag()))
                        .isPresent();
        var response =
                isCachedByBrowser
                        ? HttpResponse.create().withStatus(304)
                        : HttpResponse.create()
                                .withEntity(HttpEntities.create(file.type(), file.bytes()));
        return response.addHeaders(COMMON_HEADERS).addHeader(RawHeader.create("ETag", file.etag()));
    }
}
