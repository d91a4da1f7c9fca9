package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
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
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Drives Chromium the way a user would. This class sends its few WebDriver requests (JSON over
 * HTTP) directly, which avoids a dependency on a WebDriver library.
 */
final class Browser implements AutoCloseable {
    /** WebDriver represents non-printing keys by these code points. */
    static final String TAB = "\uE004";

    static final String ENTER = "\uE007";
    static final String CTRL = "\uE009";

    static final Path SCREENSHOT_DIRECTORY = Path.of("target/pictures");
    static final int DESKTOP_WIDTH = 1280;
    private static final int PHONE_WIDTH = 375;

    /** Several of these flags keep Chromium from contacting Google's servers. */
    private static final List<String> CHROMIUM_FLAGS =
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

    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Pattern DRIVER_PORT_PATTERN =
            Pattern.compile("successfully on port (\\d+)");
    private static final ObjectMapper JSON = Mappers.PLAIN;

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Process driver;
    private final String sessionUrl;

    /** Starts a browser that writes all its files to {@code directory}. */
    Browser(Path directory) throws IOException {
        var logFile = directory.resolve("driver.log");
        driver =
                new ProcessBuilder("chromedriver", "--port=0")
                        .redirectErrorStream(true)
                        .redirectOutput(logFile.toFile())
                        .start();
        try {
            var portMatches =
                    poll().until(
                                    () ->
                                            DRIVER_PORT_PATTERN
                                                    .matcher(Files.readString(logFile))
                                                    .results()
                                                    .toList(),
                                    matches -> !matches.isEmpty());
            var newSessionUrl =
                    "http://127.0.0.1:%s/session".formatted(portMatches.getFirst().group(1));
            sessionUrl =
                    newSessionUrl
                            + "/"
                            + post(newSessionUrl, capabilities(directory))
                                    .path("sessionId")
                                    .asString();
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    private static Object capabilities(Path directory) throws IOException {
        var args = new ArrayList<>(CHROMIUM_FLAGS);
        args.add("--user-data-dir=" + directory.resolve("profile"));
        if (Files.getOwner(Path.of("/proc/self")).getName().equals("root")) {
            args.add("--no-sandbox"); // Chromium refuses to run as root without this flag.
        }
        var program =
                Stream.of(Objects.requireNonNull(System.getenv("PATH")).split(":"))
                        .map(pathEntry -> Path.of(pathEntry, "chromium"))
                        .filter(Files::isExecutable)
                        .findFirst()
                        .orElseThrow();
        return Map.of(
                "capabilities",
                Map.of(
                        "alwaysMatch",
                        Map.of(
                                // Act like a user who accepts the warning about a node's
                                // self-signed certificate.
                                "acceptInsecureCerts",
                                true,
                                "goog:chromeOptions",
                                Map.of("binary", program.toString(), "args", args),
                                "goog:loggingPrefs",
                                Map.of("browser", "SEVERE"))));
    }

    private static ConditionFactory poll() {
        return await().atMost(TIMEOUT).pollInterval(Duration.ofMillis(250)).ignoreExceptions();
    }

    /**
     * Loads a page, and retries until its scripts have rendered content. Retries are needed because
     * Chromium aborts all requests whenever a concurrent test adds an IP address to this machine.
     */
    void open(URI url) {
        poll().until(() -> {
            post(sessionUrl + "/url", Map.of("url", "about:blank"));
            post(sessionUrl + "/url", Map.of("url", url.toString()));
            return !visibleText("header").isEmpty();
        });
    }

    /** Evaluates a JavaScript expression in the page. */
    JsonNode evaluate(String expression) {
        return post(
                sessionUrl + "/execute/sync",
                Map.of("script", "return " + expression, "args", List.of()));
    }

    void awaitTrue(String expression) {
        poll().alias(expression).until(() -> evaluate(expression).asBoolean());
    }

    String visibleText(String selector) {
        return evaluate("document.querySelector(`%s`)?.innerText ?? ''".formatted(selector))
                .asString();
    }

    void awaitText(String selector, String... expectedTexts) {
        poll().untilAsserted(() ->
                assertThat(visibleText(selector)).as(selector).contains(expectedTexts));
    }

    /**
     * Clicks the link, button or option whose text starts with {@code label}, once it is clickable.
     * Opens its menu first, if it is in one.
     */
    void click(String label) {
        var xpath =
                "(//dialog[@open] | //body[not(.//dialog[@open])])//*[self::a or self::button or self::option][starts-with(normalize-space(), '%s')]"
                        .formatted(label);
        var menuXpath =
                "(%s)[1]/ancestor::details[@class='menu' and not(@open)]/summary".formatted(xpath);
        poll().untilAsserted(() -> {
            if (!post(sessionUrl + "/elements", Map.of("using", "xpath", "value", menuXpath))
                    .isEmpty()) {
                post(findElementUrl("xpath", menuXpath) + "/click", Map.of());
            }
            post(findElementUrl("xpath", xpath) + "/click", Map.of());
        });
    }

    void saveDownloadsIn(Path directory) {
        sendDevToolsCommand(
                "Browser.setDownloadBehavior",
                Map.of("behavior", "allow", "downloadPath", directory.toString()));
    }

    void clickElement(String selector) {
        poll().untilAsserted(
                        () -> post(findElementUrl("css selector", selector) + "/click", Map.of()));
    }

    /** Opens a tab of a VM's page. */
    void openTab(String id) {
        clickElement(".tabs a[href$='/%s']".formatted(id));
    }

    /** Types the text into the named field, replacing its content. */
    void fill(String name, String text) {
        var fieldUrl =
                poll().until(
                                () ->
                                        findElementUrl(
                                                "css selector",
                                                ":is(input, textarea)[name='%s']".formatted(name)),
                                Objects::nonNull);
        post(fieldUrl + "/click", Map.of());
        press(CTRL, "a");
        type(text);
    }

    /** Types into the focused element. */
    void type(String keys) {
        keys.chars().forEach(key -> press(Character.toString(key)));
    }

    /** Presses a key combination, and releases the keys in reverse order. */
    void press(String... keys) {
        var keyActions =
                Stream.concat(
                                Stream.of(keys).map(key -> Map.of("type", "keyDown", "value", key)),
                                List.of(keys).reversed().stream()
                                        .map(key -> Map.of("type", "keyUp", "value", key)))
                        .toList();
        post(
                sessionUrl + "/actions",
                Map.of(
                        "actions",
                        List.of(Map.of("type", "key", "id", "keys", "actions", keyActions))));
    }

    /** Follows a link or presses a button using only Tab and Enter. */
    void activateByKeyboard(String label) {
        poll().pollInterval(Duration.ofMillis(10))
                .until(() -> {
                    press(TAB);
                    return visibleText(":is(a, button):focus").startsWith(label);
                });
        press(ENTER);
    }

    /** Sets the window width in pixels and the preferred color scheme, light or dark. */
    void emulateDisplay(int width, String colorScheme) {
        sendDevToolsCommand(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", 1000, "deviceScaleFactor", 1, "mobile", false));
        sendDevToolsCommand(
                "Emulation.setEmulatedMedia",
                Map.of(
                        "features",
                        List.of(Map.of("name", "prefers-color-scheme", "value", colorScheme))));
    }

    /**
     * Makes requests fail if their URL matches any of the patterns. Each call replaces the previous
     * patterns.
     */
    void setBlockedUrls(String... patterns) {
        sendDevToolsCommand("Network.enable", Map.of());
        sendDevToolsCommand("Network.setBlockedURLs", Map.of("urls", List.of(patterns)));
    }

    byte[] screenshot() {
        return Base64.getDecoder()
                .decode(
                        sendDevToolsCommand(
                                        "Page.captureScreenshot",
                                        Map.of("captureBeyondViewport", true))
                                .path("data")
                                .asString());
    }

    /** Returns the uncaught script errors since the previous call. */
    List<String> drainScriptErrors() {
        return post(sessionUrl + "/se/log", Map.of("type", "browser"))
                .valueStream()
                .map(entry -> entry.path("message").asString())
                .filter(message -> message.contains("Uncaught"))
                .toList();
    }

    private JsonNode sendDevToolsCommand(String command, Map<String, ?> parameters) {
        return post(sessionUrl + "/goog/cdp/execute", Map.of("cmd", command, "params", parameters));
    }

    private String findElementUrl(String strategy, String query) {
        var reference = post(sessionUrl + "/element", Map.of("using", strategy, "value", query));
        return sessionUrl + "/element/" + reference.iterator().next().asString();
    }

    private JsonNode post(String url, Object body) {
        try {
            var request =
                    HttpRequest.newBuilder(URI.create(url))
                            .timeout(TIMEOUT)
                            .POST(BodyPublishers.ofString(JSON.writeValueAsString(body)))
                            .build();
            var response = client.send(request, BodyHandlers.ofString());
            var value = JSON.readTree(response.body()).path("value");
            if (response.statusCode() != 200) {
                throw new IllegalStateException(
                        "The WebDriver request %s failed: %s"
                                .formatted(body, value.path("message").asString()));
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

    void submitDialogAndAwaitClose(String label, String... namesAndValues) {
        openAndSubmitDialog(label, namesAndValues);
        poll().untilAsserted(() -> assertThat(visibleText("dialog[open]")).isEmpty());
    }

    /**
     * Saves a screenshot for each width and color scheme, and asserts that the page is never wider
     * than the window, that axe-core finds no violation, and that it shows no route.
     */
    void saveScreenshots(String name) throws IOException {
        Files.createDirectories(SCREENSHOT_DIRECTORY);
        for (int width : List.of(PHONE_WIDTH, DESKTOP_WIDTH)) {
            for (var colorScheme : List.of("dark", "light")) {
                emulateDisplay(width, colorScheme);
                var file = "%s-%d-%s.png".formatted(name, width, colorScheme);
                Files.write(SCREENSHOT_DIRECTORY.resolve(file), screenshot());
                assertThat(evaluate("document.documentElement.scrollWidth").asInt())
                        .as("the width of %s", file)
                        .isLessThanOrEqualTo(width);
                // Two of the four combinations cover both layouts and both color schemes.
                if ((width == PHONE_WIDTH) == colorScheme.equals("dark")) {
                    assertThat(accessibilityViolations())
                            .as("axe-core's findings in %s", file)
                            .isEmpty();
                }
            }
        }
        assertThat(visibleText("body")).as(name).doesNotContain("/api/v1");
    }

    private List<String> accessibilityViolations() throws IOException {
        if (!evaluate("'axe' in window").asBoolean()) {
            var axe = Files.readString(Path.of(Objects.requireNonNull(System.getenv("BELAY_AXE"))));
            sendDevToolsCommand("Runtime.evaluate", Map.of("expression", axe));
        }
        return evaluate(
                        "axe.run({resultTypes: ['violations']}).then((result) => result.violations.flatMap((rule) => rule.nodes.map((node) => `${rule.id}: ${node.html}`)))")
                .valueStream()
                .map(JsonNode::asString)
                .toList();
    }

    void attachFile(Path file) {
        poll().untilAsserted(() ->
                post(
                        findElementUrl("css selector", "[type=file]") + "/value",
                        Map.of("text", file.toString())));
    }

    /** Clicks {@code label} to open a dialog, fills in its fields, and submits it. */
    void openAndSubmitDialog(String label, String... namesAndValues) {
        click(label + "…");
        for (int k = 0; k < namesAndValues.length; k += 2) {
            fill(namesAndValues[k], namesAndValues[k + 1]);
        }
        post(findElementUrl("css selector", "dialog .actions button") + "/click", Map.of());
    }
}
