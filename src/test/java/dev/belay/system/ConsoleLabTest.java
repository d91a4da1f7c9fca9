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
 * The console in a real browser, in front of a real cluster. Pictures of each page stay in {@code
 * target/pictures}, for people to look at.
 */
@Tag("console")
class ConsoleLabTest {
    private static final String WITNESS = "witness";

    /** This counts the pixels that are not black on the guest's screen, as the page shows it. */
    private static final String BRIGHT =
            """
            [...document.querySelectorAll('vm-screen > :not([hidden]) canvas')]
              .map((it) => it.getContext('2d').getImageData(0, 0, it.width, it.height).data)
              .map((data) => data.filter((value, i) => i % 4 === 0 && value).length)[0]\
            """;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "console", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Cluster cluster = new Cluster(LAB.lab());

    @TempDir private Path folder;

    @SuppressWarnings("NullAway.Init") // Each test gets one before it begins.
    private Browser browser;

    @BeforeEach
    void openBrowser() throws IOException {
        browser = new Browser(folder);
        browser.look(Browser.DESK, "light");
    }

    @AfterEach
    void leaveAsFound() throws IOException {
        List<String> thrown;
        try (var ending = browser) {
            Files.write(
                    Files.createDirectories(Browser.PICTURES).resolve("last.png"),
                    ending.picture());
            thrown = ending.thrown();
        }
        LAB.lab().nodes().forEach(LAB.lab()::start);
        LAB.lab().awaitReady(Cluster.PATIENCE);
        for (var vm : LAB.lab().get("/api/v1/vms").orElseThrow()) {
            cluster.delete(vm.path("name").asText());
        }
        assertThat(thrown).as("what the page's scripts threw").isEmpty();
    }

    @Test
    void aVmIsCreatedSurvivesItsServerAndIsTypedInto() throws IOException {
        open(WITNESS, "");
        browser.choose("Create VM");
        browser.fill("name", "web");
        browser.fill("memory", "64M");
        browser.click("Image file on the servers");
        browser.fill("image", shouter().toString());
        browser.awaitTrue("document.querySelector('textarea').value.includes('memoryMiB: 64M')");
        browser.photograph("new");
        browser.choose("Create");
        browser.awaitText("h1", "web is protected");
        var first = cluster.server("web");
        var second = cluster.other(first);

        browser.choose("Overview");
        browser.awaitText("h1", "All VMs are running");
        browser.photograph("overview");
        browser.choose("What if");
        browser.awaitText(".tabs", first);
        browser.click(first);
        browser.awaitText(
                "main",
                "If %s fails now, all VMs keep running or recover".formatted(first),
                "restarts");
        browser.photograph("what-if");

        open(WITNESS, "#/vm/web");
        browser.choose("Screen");
        typeIntoScreen("before");
        LAB.lab().kill(first);
        browser.awaitText("main", "Running on server " + second);
        typeIntoScreen("after");
        browser.order("Paste", "text", "Pa$$_1:");
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(Api.text(LAB.lab(), "/api/v1/vms/web/console"))
                                .contains("PA$$_1:"));
        browser.click("Full screen");
        browser.awaitTrue("document.fullscreenElement?.localName === 'vm-screen'");
        browser.value("document.exitFullscreen()");
        long written = browser.value(BRIGHT).asLong();
        browser.order("Ctrl-Alt-Del");
        // The firmware reboots, which clears the screen.
        browser.awaitTrue(BRIGHT + " < " + (written - 500));
        browser.photograph("screen");

        browser.choose("web");
        browser.awaitText(
                ".failover",
                "failed over from %s to %s".formatted(first, second),
                "s total",
                "lease expired",
                "running on " + second);
        browser.photograph("vm");
        browser.choose("Serial console");
        browser.awaitText("vm-terminal", "AFTER");
        browser.choose("Capture keyboard");
        browser.type("<b>serial");
        browser.awaitText("vm-terminal", "<B>SERIAL");
        browser.press(Browser.CTRL, "]");
        browser.photograph("terminal");

        browser.choose("Overview");
        browser.awaitText(".concerns", first, "What to do", "web");
        browser.photograph("overview-lost");
        browser.choose(second);
        browser.awaitText("h1", second + " is up");
        browser.photograph("server");
    }

    @Test
    void eachButtonDoesWhatItSays() throws IOException {
        cluster.create("shop", TestVm.Disk.MIRRORED);
        open(WITNESS, "#/vm/shop");
        browser.awaitText("h1", "shop is protected");

        browser.order("Shut down");
        awaitVm("/state", "Stopped");
        browser.click("Serial console");
        browser.awaitText("vm-written", "BELAY-GUEST ENDING shop");
        browser.click("shop");
        browser.click("Edit…");
        browser.fill("memoryMiB", "<i>much");
        browser.click("Save");
        browser.awaitText("dialog .refusal", "memoryMiB", "<i>much");
        browser.photograph("change");
        browser.fill("memoryMiB", "160M");
        browser.fill("description", "<img src=x>");
        browser.fill("tags", "prod, Büro");
        browser.click("Save");
        browser.awaitText("dl", "160 MiB", "<img src=x>", "Büro");
        browser.order("Resize", "sizeMiB", "96M");
        browser.awaitText("#devices", "mirrored, 96 MiB");

        browser.order("Start");
        browser.awaitText("h1", "shop is protected");
        var first = cluster.server("shop");
        browser.order("Migrate");
        browser.awaitText(".failover", "migrated from " + first, "s total");
        browser.click("Change protection level…");
        browser.click("system");
        browser.click("Save");
        LAB.lab().awaitLockstep("shop", Cluster.PATIENCE);
        browser.order("Switch over");
        awaitVm("/primary", first);

        browser.order("Shut down");
        awaitVm("/state", "Stopped");
        browser.order("Delete");
        browser.awaitText("h1", "shop not found");
        browser.click("Overview");
        browser.click(first);
        browser.order("Enter maintenance mode");
        browser.awaitText("h1", "maintenance");
        browser.order("Exit maintenance mode");
        browser.awaitText("h1", first + " is up");
    }

    /** For a page, an update is that its node ends and starts again. */
    @Test
    void aPageOutlivesItsNodeAndLeadsToAnotherMeanwhile() throws IOException {
        open(WITNESS, "#/new");
        browser.fill("name", "half-typed");

        LAB.lab().crashForGood(WITNESS);
        browser.awaitText(".old", "not responding", "another node");
        browser.awaitText("main.stale h1", "Last known");
        browser.photograph("cut-off");
        var elsewhere = browser.value("document.querySelector('.old a').href").asText();
        LAB.lab().start(WITNESS);
        browser.awaitTrue("!document.querySelector('.old') && !!document.querySelector('.new')");

        assertThat(elsewhere).isEqualTo(LAB.lab().api("alpha") + "/#/new");
        assertThat(browser.value("document.querySelector('textarea').value").asText())
                .contains("name: half-typed");
        browser.click("Overview");
        LAB.lab().vm(TestVm.of("later").withoutGuest());
        browser.awaitText(".map", "later");
    }

    /** A node that has just started may refuse a question, and then nothing changes for hours. */
    @Test
    void aQuestionThatFailedIsAskedAgainThoughNothingChanges() {
        browser.block("*/api/v1/overview");
        open(WITNESS, "");

        browser.awaitTrue(
                "performance.getEntriesByType('resource').filter((it) => it.name.endsWith('/session')).length > 5");
        browser.block();

        browser.awaitText(".map", "alpha");
    }

    @Test
    void withManyTabsOpenAHungGuestIsShownAndCanBePoweredOff() throws IOException {
        createShouter("hung");
        open(WITNESS, "#/vm/hung");
        browser.value(
                "(window.tabs = Array.from({length: 7}, () => window.open(location.href, '', 'popup'))).length");
        browser.awaitTrue(
                "tabs.every((tab) => tab.document.body.innerText.includes('hung is protected'))");
        browser.order("Shut down");
        browser.awaitText("h1", "hung is shutting down");
        browser.photograph("shutting-down");
        browser.order("Power off");
        browser.awaitTrue(
                "tabs.every((tab) => tab.document.body.innerText.includes('hung is stopped'))");
    }

    @Test
    void theCommandLineAttachesToTheSerialConsoleAndDetaches() throws IOException {
        createShouter("serial");
        open(WITNESS, "#/vm/serial");
        browser.awaitText("h1", "serial is protected");
        var output = folder.resolve("terminal.log");
        var terminal =
                Script.builder("../../belay", "vm", "terminal", "serial", "--lab", LAB.lab().name())
                        .redirectOutput(output.toFile())
                        .start();
        try (var keys = terminal.outputWriter()) {
            // The firmware discards input while it boots.
            await().atMost(Cluster.PATIENCE)
                    .pollInterval(Duration.ofSeconds(1))
                    .untilAsserted(() -> {
                        keys.append("hello").flush();
                        assertThat(output).content().containsSubsequence("Attached to", "HELLO");
                    });
            keys.append((char) 0x1d).flush(); // Ctrl-]
            assertThat(terminal.onExit()).succeedsWithin(Cluster.PATIENCE);
            assertThat(terminal.exitValue()).isZero();
        } finally {
            terminal.destroyForcibly();
        }
    }

    private void createShouter(String name) throws IOException {
        var spec =
                """
                {"name": "%s", "memoryMiB": 64, "disks": [{"name": "root", "kind": "mirrored", "image": "%s"}]}
                """
                        .formatted(name, shouter());
        assertThat(Api.call(LAB.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
    }

    private void open(String node, String page) {
        browser.open(LAB.lab().api(node).resolve("/" + page));
    }

    private void awaitVm(String field, String value) {
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(
                        () -> assertThat(cluster.vm("shop").at(field).asText()).isEqualTo(value));
    }

    /** The guest tells on its serial line that it has the keys, and the picture shows them. */
    private void typeIntoScreen(String word) {
        browser.awaitTrue("document.querySelector('vm-screen')?.dataset.state === 'connected'");
        browser.choose("Capture keyboard");
        // The firmware swallows what is typed while it boots.
        await().atMost(Cluster.PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> {
                    browser.type(word);
                    assertThat(Api.text(LAB.lab(), "/api/v1/vms/web/console"))
                            .contains(word.toUpperCase(Locale.ROOT));
                });
        browser.awaitTrue(BRIGHT + " > 0");
        long before = browser.value(BRIGHT).asLong();
        browser.type("m".repeat(20));
        browser.awaitTrue(BRIGHT + " > " + (before + 500));
        browser.press(Browser.CTRL, "]");
        assertThat(browser.text(":focus")).isEqualTo("Capture keyboard");
    }

    /**
     * Makes the image of a guest that takes letters from its keyboard and its serial line, and
     * writes them in capitals to that line and to its screen. No echo on the way would do that.
     */
    private Path shouter() throws IOException {
        var program =
                HexFormat.of()
                        .parseHex(
                                "fbf4" // wait: sti; hlt
                                        + "b401cd167406" // Is there a key? If not, go to line.
                                        + "30e4cd16eb0b" // Take the key, and go to write.
                                        + "bafd03eca80174ea" // line: Is there a byte? If not, wait.
                                        + "b2f8ec" // Take the byte.
                                        + "3c6172022c20" // write: Make a capital of a small letter.
                                        + "baf803ee" // Send it on the line.
                                        + "b40ecd10ebd7"); // Show it on the screen, and wait.
        var image = new byte[1024 * 1024];
        System.arraycopy(program, 0, image, 0, program.length);
        image[510] = 0x55;
        image[511] = (byte) 0xaa;
        return Files.write(folder.resolve("shouter.img"), image);
    }
}
