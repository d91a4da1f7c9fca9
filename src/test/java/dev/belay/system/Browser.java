package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.core.ConditionFactory;

/**
 * Chromium, used as people use it. Its driver speaks WebDriver, which is JSON over HTTP: a library
 * for these few requests would be fetched by everybody who builds Belay.
 */
final class Browser implements AutoCloseable {
    /** WebDriver has these signs for keys that write nothing. */
    static final String TAB = "\uE004";

    static final String ENTER = "\uE007";
    static final String CTRL = "\uE009";

    static final Path PICTURES = Path.of("target/pictures");
    static final int DESK = 1280;
    private static final int PHONE = 375;

    /** Without these Chromium looks for its makers' hosts. */
    private static final List<String> QUIET =
            List.of(
                    "--headless",
                    "--disable-gpu",
                    "--hide-scrollbars",
                    "--disable-quic",
                    "--no-first-run",
                    "--no-proxy-server",
                    "--disable-background-networking",
                    "--disable-component-update",
                    "--disable-sync");

    private static final Duration PATIENCE = Duration.ofSeconds(90);
    private static final Pattern PORT = Pattern.compile("successfully on port (\\d+)");
    private static final ObjectMapper JSON = new ObjectMapper();

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Process driver;
    private final String session;

    /**
     * @param folder takes all that the browser writes
     */
    Browser(Path folder) throws IOException {
        var log = folder.resolve("driver.log");
        driver =
                new ProcessBuilder("chromedriver", "--port=0")
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        try {
            var port =
                    patiently()
                            .until(
                                    () -> PORT.matcher(Files.readString(log)).results().toList(),
                                    found -> !found.isEmpty());
            var sessions = "http://127.0.0.1:%s/session".formatted(port.getFirst().group(1));
            session = sessions + "/" + post(sessions, wishes(folder)).path("sessionId").asText();
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    private static Object wishes(Path folder) throws IOException {
        var words = new ArrayList<>(QUIET);
        words.add("--user-data-dir=" + folder.resolve("profile"));
        if (Files.getOwner(Path.of("/proc/self")).getName().equals("root")) {
            words.add("--no-sandbox"); // Chromium does not start for root otherwise.
        }
        var program =
                Stream.of(Objects.requireNonNull(System.getenv("PATH")).split(":"))
                        .map(place -> Path.of(place, "chromium"))
                        .filter(Files::isExecutable)
                        .findFirst()
                        .orElseThrow();
        return Map.of(
                "capabilities",
                Map.of(
                        "alwaysMatch",
                        Map.of(
                                // As a user who confirms the warning about a node's own
                                // certificate.
                                "acceptInsecureCerts",
                                true,
                                "goog:chromeOptions",
                                Map.of("binary", program.toString(), "args", words),
                                "goog:loggingPrefs",
                                Map.of("browser", "SEVERE"))));
    }

    private static ConditionFactory patiently() {
        return await().atMost(PATIENCE).pollInterval(Duration.ofMillis(250)).ignoreExceptions();
    }

    /**
     * Loads a page anew, until its scripts have drawn something. Chromium drops all its requests
     * when another lab gives this machine an address.
     */
    void open(URI address) {
        patiently()
                .until(() -> {
                    post(session + "/url", Map.of("url", "about:blank"));
                    post(session + "/url", Map.of("url", address.toString()));
                    return !text("header").isEmpty();
                });
    }

    /** Tells what an expression of JavaScript is in the page. */
    JsonNode value(String expression) {
        return post(
                session + "/execute/sync",
                Map.of("script", "return " + expression, "args", List.of()));
    }

    void awaitTrue(String expression) {
        patiently().alias(expression).until(() -> value(expression).asBoolean());
    }

    /** Tells what people can read in the first element that a selector of CSS finds. */
    String text(String selector) {
        return value("document.querySelector(`%s`)?.innerText ?? ''".formatted(selector)).asText();
    }

    void awaitText(String selector, String... parts) {
        patiently().untilAsserted(() -> assertThat(text(selector)).as(selector).contains(parts));
    }

    /** Clicks the link, button or option that begins so, as soon as a mouse could. */
    void click(String words) {
        var path =
                "(//dialog[@open] | //body[not(.//dialog[@open])])//*[self::a or self::button or self::option][starts-with(normalize-space(), '%s')]"
                        .formatted(words);
        patiently().untilAsserted(() -> post(element("xpath", path) + "/click", Map.of()));
    }

    /** Types into the field of this name, instead of what it had. */
    void fill(String name, String text) {
        var field =
                patiently()
                        .until(
                                () ->
                                        element(
                                                "css selector",
                                                ":is(input, textarea)[name='%s']".formatted(name)),
                                Objects::nonNull);
        post(field + "/click", Map.of());
        press(CTRL, "a");
        type(text);
    }

    /** Presses one key after the other, wherever the keyboard is. */
    void type(String keys) {
        keys.chars().forEach(key -> press(Character.toString(key)));
    }

    /** Presses keys together, and lets go of the last one first. */
    void press(String... keys) {
        var moves =
                Stream.concat(
                                Stream.of(keys).map(key -> Map.of("type", "keyDown", "value", key)),
                                List.of(keys).reversed().stream()
                                        .map(key -> Map.of("type", "keyUp", "value", key)))
                        .toList();
        post(
                session + "/actions",
                Map.of("actions", List.of(Map.of("type", "key", "id", "keys", "actions", moves))));
    }

    /** Follows a link or presses a button by Tab and Enter alone. */
    void choose(String words) {
        patiently()
                .pollInterval(Duration.ofMillis(10))
                .until(() -> {
                    press(TAB);
                    return text(":is(a, button):focus").startsWith(words);
                });
        press(ENTER);
    }

    /** Gives the window a width in pixels, and lets its system be light or dark. */
    void look(int width, String scheme) {
        tools(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", 1000, "deviceScaleFactor", 1, "mobile", false));
        tools(
                "Emulation.setEmulatedMedia",
                Map.of(
                        "features",
                        List.of(Map.of("name", "prefers-color-scheme", "value", scheme))));
    }

    /** Lets requests to these addresses fail from now on, and no others. */
    void block(String... patterns) {
        tools("Network.enable", Map.of());
        tools("Network.setBlockedURLs", Map.of("urls", List.of(patterns)));
    }

    byte[] picture() {
        return Base64.getDecoder()
                .decode(
                        tools("Page.captureScreenshot", Map.of("captureBeyondViewport", true))
                                .path("data")
                                .asText());
    }

    /** Tells what scripts have thrown since this was last asked. */
    List<String> thrown() {
        return post(session + "/se/log", Map.of("type", "browser"))
                .valueStream()
                .map(entry -> entry.path("message").asText())
                .filter(message -> message.contains("Uncaught"))
                .toList();
    }

    private JsonNode tools(String command, Map<String, ?> parameters) {
        return post(session + "/goog/cdp/execute", Map.of("cmd", command, "params", parameters));
    }

    private String element(String language, String query) {
        var found = post(session + "/element", Map.of("using", language, "value", query));
        return session + "/element/" + found.elements().next().asText();
    }

    private JsonNode post(String address, Object body) {
        try {
            var request =
                    HttpRequest.newBuilder(URI.create(address))
                            .timeout(PATIENCE)
                            .POST(BodyPublishers.ofString(JSON.writeValueAsString(body)))
                            .build();
            var response = client.send(request, BodyHandlers.ofString());
            var value = JSON.readTree(response.body()).path("value");
            if (response.statusCode() != 200) {
                throw new IllegalStateException(
                        "Expected the browser to do %s, but: %s"
                                .formatted(body, value.path("message").asText()));
            }
            return value;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void close() {
        var processes = Stream.concat(driver.descendants(), Stream.of(driver.toHandle())).toList();
        processes.forEach(ProcessHandle::destroyForcibly);
        driver.onExit().join();
        client.shutdownNow();
    }

    /** Presses a button, and confirms. */
    void order(String label, String... fields) {
        submit(label, fields);
        patiently().untilAsserted(() -> assertThat(text("dialog[open]")).isEmpty());
    }

    /** Takes pictures of the page as it is. In none may it be wider than its window. */
    void photograph(String name) throws IOException {
        Files.createDirectories(PICTURES);
        for (int width : List.of(PHONE, DESK)) {
            for (var scheme : List.of("dark", "light")) {
                look(width, scheme);
                var file = "%s-%d-%s.png".formatted(name, width, scheme);
                Files.write(PICTURES.resolve(file), picture());
                assertThat(value("document.documentElement.scrollWidth").asInt())
                        .as("the width of %s", file)
                        .isLessThanOrEqualTo(width);
            }
        }
    }

    /** Chooses a file as in the browser's file dialog. */
    void attach(Path file) {
        patiently()
                .untilAsserted(() ->
                        post(
                                element("css selector", "[type=file]") + "/value",
                                Map.of("text", file.toString())));
    }

    /** Opens a dialog, fills in pairs of field name and text, and confirms. */
    void submit(String label, String... fields) {
        click(label + "…");
        for (int k = 0; k < fields.length; k += 2) {
            fill(fields[k], fields[k + 1]);
        }
        post(element("css selector", "dialog .actions button") + "/click", Map.of());
    }
}
