package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.VmName;
import dev.belay.model.spec.GuestProblem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Renders the web console in Debian's Chromium. The fake cluster has two servers. */
@Tag("console")
@Timeout(900)
class ConsolePageTest {
    /** Several of these flags keep Chromium from contacting Google's servers. */
    private static final List<String> CHROMIUM_FLAGS =
            List.of(
                    "--headless",
                    "--disable-gpu",
                    "--disable-quic",
                    "--no-first-run",
                    "--disable-background-networking",
                    "--disable-component-update",
                    "--disable-sync");

    private final TestNode node = new TestNode();

    @TempDir private Path directory;

    @AfterEach
    void close() {
        node.close();
    }

    /**
     * Returns the DOM after a fixed delay. The page's event stream never ends, so the browser
     * cannot detect when loading is complete.
     */
    private String renderDom(String urlFragment, Duration delay) {
        try {
            var args = new ArrayList<>(List.of("chromium"));
            args.addAll(CHROMIUM_FLAGS);
            if (Files.getOwner(Path.of("/proc/self")).getName().equals("root")) {
                args.add("--no-sandbox"); // Chromium does not start as root otherwise.
            }
            args.add("--user-data-dir=" + Files.createTempDirectory(directory, "browser"));
            args.add("--timeout=" + delay.toMillis());
            args.add("--dump-dom");
            args.add(node.uri() + "/" + urlFragment);
            var domFile = directory.resolve("dom");
            var browser =
                    new ProcessBuilder(args)
                            .redirectOutput(domFile.toFile())
                            .redirectError(directory.resolve("log").toFile())
                            .start();
            if (!browser.waitFor(60, TimeUnit.SECONDS)) {
                browser.destroyForcibly().waitFor();
            }
            return Files.readString(domFile);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Doubles the rendering delay with each attempt, to tolerate a busy machine. */
    private void awaitPage(String urlFragment, String... expectedTexts) {
        var delaySeconds = new long[] {1};
        await().atMost(Duration.ofSeconds(200))
                .untilAsserted(() ->
                        assertThat(renderDom(urlFragment, Duration.ofSeconds(delaySeconds[0] *= 2)))
                                // Remove the marker comments that lit-html inserts into text.
                                .satisfies(dom ->
                                        assertThat(dom.replaceAll("<!--.*?-->", ""))
                                                .contains(expectedTexts)));
    }

    @Test
    void rendersEachPage() {
        node.createVm("web");

        awaitPage("", "running and protected", "beta has never joined", "<b>web</b>");
        awaitPage(
                "#/what-if/alpha", "If alpha fails", "all VMs keep running or recover", "restarts");
        awaitPage("#/new", "Create a VM", "Protection level", ">Create</button>");
        awaitPage("#/vm/web", "web is protected", "Running on server alpha");
        awaitPage("#/server/alpha", "alpha is up", "What if it fails");
    }

    @Test
    void escapesUserSuppliedText() {
        node.createVm("web");
        var replicaId = ((VmState.Running) node.cluster.vms().getFirst()).replicaId();
        node.cluster.deliver(
                new VmName("web"),
                new VmInput.GuestHealthReported(
                        replicaId, Optional.of(GuestProblem.of("<img src=x> is on its console"))));

        awaitPage("", "&lt;img src=x&gt; is on its console");
    }
}
