package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the web console in a real browser against a real cluster. Screenshots of each page are kept
 * in {@code target/pictures} for manual review.
 */
@Tag("console")
class ConsoleLabTest {
    private static final String WITNESS = "witness";

    /**
     * A JavaScript expression that counts the non-black pixels on the canvas that shows the guest's
     * screen.
     */
    private static final String LIT_PIXEL_COUNT =
            """
            [...document.querySelectorAll('vm-screen > :not([hidden]) canvas')]
              .map((it) => it.getContext('2d').getImageData(0, 0, it.width, it.height).data)
              .map((data) => data.filter((value, i) => i % 4 === 0 && value).length)[0]\
            """;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "console", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @TempDir private Path directory;

    @SuppressWarnings("NullAway.Init") // Initialized before each test.
    private Browser browser;

    @BeforeEach
    void openBrowser() throws IOException {
        browser = new Browser(directory);
        browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
    }

    @AfterEach
    void cleanUp() throws IOException {
        List<String> scriptErrors;
        try (var browserToClose = browser) {
            Files.write(
                    Files.createDirectories(Browser.SCREENSHOT_DIRECTORY).resolve("last.png"),
                    browserToClose.screenshot());
            scriptErrors = browserToClose.drainScriptErrors();
        }
        LAB.lab().nodes().forEach(LAB.lab()::start);
        LAB.lab().awaitReady(ClusterDriver.TIMEOUT);
        for (var vm : LAB.lab().get("/api/v1/vms").orElseThrow()) {
            cluster.deleteVm(vm.path("name").asString());
        }
        assertThat(scriptErrors).as("uncaught script errors").isEmpty();
    }

    @Test
    void createdVmAcceptsKeyboardInputBeforeAndAfterFailover() throws IOException {
        openPage(WITNESS, "");
        browser.activateByKeyboard("Create VM");
        browser.fill("name", "web");
        browser.fill("memory", "64M");
        browser.click("Image file on the servers");
        browser.fill("image", writeEchoGuestImage().toString());
        browser.awaitTrue("document.querySelector('textarea').value.includes('memoryMiB: 64M')");
        browser.saveScreenshots("new");
        browser.activateByKeyboard("Create");
        browser.awaitText("h1", "web is protected");
        var originalServer = cluster.serverOf("web");
        var failoverServer = cluster.otherServer(originalServer);

        browser.activateByKeyboard("Overview");
        browser.awaitText("h1", "All VMs are running");
        browser.saveScreenshots("overview");
        browser.activateByKeyboard("What if");
        browser.awaitText(".tabs", originalServer);
        browser.click(originalServer);
        browser.awaitText(
                "main",
                "If %s fails now, all VMs keep running or recover".formatted(originalServer),
                "restarts");
        browser.saveScreenshots("what-if");

        openPage(WITNESS, "#/vm/web");
        browser.activateByKeyboard("Screen");
        typeIntoScreen("before");
        LAB.lab().cutPower(originalServer);
        browser.awaitText("main", "Running on server " + failoverServer);
        typeIntoScreen("after");
        browser.submitDialogAndAwaitClose("Paste", "text", "Pa$$_1:");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(RawApi.getText(LAB.lab(), "/api/v1/vms/web/console"))
                                .contains("PA$$_1:"));
        browser.click("Full screen");
        browser.awaitTrue("document.fullscreenElement?.localName === 'vm-screen'");
        browser.evaluate("document.exitFullscreen()");
        long litPixels = browser.evaluate(LIT_PIXEL_COUNT).asLong();
        browser.submitDialogAndAwaitClose("Ctrl-Alt-Del");
        // The guest reboots, which clears the screen.
        browser.awaitTrue(LIT_PIXEL_COUNT + " < " + (litPixels - 500));
        browser.saveScreenshots("screen");

        browser.activateByKeyboard("web");
        browser.awaitText(
                ".failover",
                "failed over from %s to %s".formatted(originalServer, failoverServer),
                "s total",
                "lease expired",
                "running on " + failoverServer);
        browser.saveScreenshots("vm");
        browser.activateByKeyboard("Serial console");
        browser.awaitText("vm-terminal", "AFTER");
        browser.activateByKeyboard("Capture keyboard");
        browser.type("<b>serial");
        browser.awaitText("vm-terminal", "<B>SERIAL");
        browser.press(Browser.CTRL, "]");
        browser.saveScreenshots("terminal");

        browser.activateByKeyboard("Overview");
        browser.awaitText(".concerns", originalServer, "What to do", "web");
        browser.saveScreenshots("overview-lost");
        browser.activateByKeyboard(failoverServer);
        browser.awaitText("h1", failoverServer + " is up");
        browser.saveScreenshots("server");
    }

    @Test
    void buttonsPerformTheirActions() throws IOException {
        cluster.createVm("shop", TestVm.Disk.MIRRORED);
        openPage(WITNESS, "#/vm/shop");
        browser.awaitText("h1", "shop is protected");

        browser.submitDialogAndAwaitClose("Shut down");
        awaitShopVmField("/state", "Stopped");
        browser.click("Serial console");
        browser.awaitText("vm-written", "BELAY-GUEST ENDING shop");
        browser.click("shop");
        browser.click("Edit…");
        browser.fill("memoryMiB", "<i>much");
        browser.click("Save");
        browser.awaitText("dialog .refusal", "memoryMiB", "<i>much");
        browser.saveScreenshots("change");
        browser.fill("memoryMiB", "160M");
        browser.fill("description", "<img src=x>");
        browser.fill("tags", "prod, Büro");
        browser.click("Save");
        browser.awaitText("dl", "160 MiB", "<img src=x>", "Büro");
        browser.openTab("devices");
        browser.submitDialogAndAwaitClose("Resize", "sizeMiB", "96M");
        browser.awaitText("#devices", "mirrored, 96 MiB");

        browser.submitDialogAndAwaitClose("Start");
        browser.awaitText("h1", "shop is protected");
        var originalServer = cluster.serverOf("shop");
        browser.click("Summary");
        browser.submitDialogAndAwaitClose("Migrate");
        browser.awaitText(".failover", "migrated from " + originalServer, "s total");
        browser.click("Change protection level…");
        browser.click("system");
        browser.click("Save");
        LAB.lab().awaitLockstep("shop", ClusterDriver.TIMEOUT);
        browser.submitDialogAndAwaitClose("Switch over");
        awaitShopVmField("/primary", originalServer);

        browser.submitDialogAndAwaitClose("Shut down");
        awaitShopVmField("/state", "Stopped");
        browser.submitDialogAndAwaitClose("Delete");
        browser.awaitText("h1", "shop not found");
        browser.click("Overview");
        browser.click(originalServer);
        browser.submitDialogAndAwaitClose("Enter maintenance mode");
        browser.awaitText("h1", "maintenance");
        browser.submitDialogAndAwaitClose("Exit maintenance mode");
        browser.awaitText("h1", originalServer + " is up");
    }

    /**
     * A software update has the same effect on the page as this node restart. The {@code .old}
     * element warns of outdated data, and {@code .new} is the form for a new VM.
     */
    @Test
    void pageSurvivesNodeRestartAndLinksToAnotherNode() throws IOException {
        openPage(WITNESS, "#/new");
        browser.fill("name", "half-typed");

        LAB.lab().crashWithoutRestart(WITNESS);
        browser.awaitText(".old", "not responding", "another node");
        browser.awaitText("main.stale h1", "Last known");
        browser.saveScreenshots("cut-off");
        var alternateUrl = browser.evaluate("document.querySelector('.old a').href").asString();
        LAB.lab().start(WITNESS);
        browser.awaitTrue("!document.querySelector('.old') && !!document.querySelector('.new')");

        assertThat(alternateUrl).isEqualTo(LAB.lab().apiUri("alpha") + "/#/new");
        assertThat(browser.evaluate("document.querySelector('textarea').value").asString())
                .contains("name: half-typed");
        browser.click("Overview");
        LAB.lab().createVm(TestVm.of("later").withoutGuest());
        browser.awaitText(".map", "later");
    }

    /**
     * A newly started node may reject a request, and the page must then retry. Without a retry, the
     * page would stay outdated until the next change in the cluster, possibly for hours.
     */
    @Test
    void retriesFailedRequestEvenIfClusterDoesNotChange() {
        browser.setBlockedUrls("*/api/v1/overview");
        openPage(WITNESS, "");

        browser.awaitTrue(
                "performance.getEntriesByType('resource').filter((it) => it.name.endsWith('/session')).length > 5");
        browser.setBlockedUrls();

        browser.awaitText(".map", "alpha");
    }

    @Test
    void allTabsUpdateWhenHungGuestIsPoweredOff() throws IOException {
        createEchoVm("hung");
        openPage(WITNESS, "#/vm/hung");
        browser.evaluate(
                "(window.tabs = Array.from({length: 7}, () => window.open(location.href, '', 'popup'))).length");
        browser.awaitTrue(
                "tabs.every((tab) => tab.document.body.innerText.includes('hung is protected'))");
        browser.submitDialogAndAwaitClose("Shut down");
        browser.awaitText("h1", "hung is shutting down");
        browser.saveScreenshots("shutting-down");
        browser.submitDialogAndAwaitClose("Power off");
        browser.awaitTrue(
                "tabs.every((tab) => tab.document.body.innerText.includes('hung is stopped'))");
    }

    @Test
    void cliAttachesToSerialConsoleAndDetaches() throws IOException {
        createEchoVm("serial");
        openPage(WITNESS, "#/vm/serial");
        browser.awaitText("h1", "serial is protected");
        var output = directory.resolve("terminal.log");
        var terminal =
                Script.processBuilder(
                                "../../belay",
                                "vm",
                                "terminal",
                                "serial",
                                "--lab",
                                LAB.lab().name())
                        .redirectOutput(output.toFile())
                        .start();
        try (var keys = terminal.outputWriter()) {
            // Retype until the echo appears, because the firmware discards input while it boots.
            await().atMost(ClusterDriver.TIMEOUT)
                    .pollInterval(Duration.ofSeconds(1))
                    .untilAsserted(() -> {
                        keys.append("hello").flush();
                        assertThat(output).content().containsSubsequence("Attached to", "HELLO");
                    });
            keys.append((char) 0x1d).flush(); // Ctrl-]
            assertThat(terminal.onExit()).succeedsWithin(ClusterDriver.TIMEOUT);
            assertThat(terminal.exitValue()).isZero();
        } finally {
            terminal.destroyForcibly();
        }
    }

    private void createEchoVm(String name) throws IOException {
        var spec =
                """
                {"name": "%s", "memoryMiB": 64, "disks": [{"name": "root", "kind": "mirrored", "image": "%s"}]}
                """
                        .formatted(name, writeEchoGuestImage());
        assertThat(RawApi.call(LAB.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
    }

    private void openPage(String node, String urlFragment) {
        browser.open(LAB.lab().apiUri(node).resolve("/" + urlFragment));
    }

    private void awaitShopVmField(String jsonPointer, String value) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.vm("shop").at(jsonPointer).asString()).isEqualTo(value));
    }

    /**
     * Types the text, and checks that the guest echoes input to both its serial port and its
     * screen.
     */
    private void typeIntoScreen(String text) {
        browser.awaitTrue("document.querySelector('vm-screen')?.dataset.state === 'connected'");
        browser.activateByKeyboard("Capture keyboard");
        // Retype until the echo appears, because the firmware discards input while it boots.
        await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> {
                    browser.type(text);
                    assertThat(RawApi.getText(LAB.lab(), "/api/v1/vms/web/console"))
                            .contains(text.toUpperCase(Locale.ROOT));
                });
        browser.awaitTrue(LIT_PIXEL_COUNT + " > 0");
        long litPixels = browser.evaluate(LIT_PIXEL_COUNT).asLong();
        browser.type("m".repeat(20));
        browser.awaitTrue(LIT_PIXEL_COUNT + " > " + (litPixels + 500));
        browser.press(Browser.CTRL, "]");
        assertThat(browser.visibleText(":focus")).isEqualTo("Capture keyboard");
    }

    /**
     * Writes the disk image of a tiny guest. The guest reads its keyboard and serial port, and
     * echoes the input to the serial port and the screen. The echo is in uppercase, so that it
     * cannot be mistaken for a terminal's local echo.
     */
    private Path writeEchoGuestImage() throws IOException {
        var program =
                HexFormat.of()
                        .parseHex(
                                "fbf4" // Label "wait": enable interrupts and halt.
                                        + "b401cd167406" // If no key is pending, jump to "serial".
                                        + "30e4cd16eb0b" // Read the key, and jump to "write".
                                        + "bafd03eca80174ea" // Label "serial": if no byte is
                                        // pending, jump to "wait".
                                        + "b2f8ec" // Read the byte.
                                        + "3c6172022c20" // Label "write": convert to uppercase.
                                        + "baf803ee" // Write to the serial port.
                                        + "b40ecd10ebd7"); // Write to the screen, and jump to
        // "wait".
        var image = new byte[1024 * 1024];
        System.arraycopy(program, 0, image, 0, program.length);
        image[510] = 0x55;
        image[511] = (byte) 0xaa;
        return Files.write(directory.resolve("echo.img"), image);
    }
}
