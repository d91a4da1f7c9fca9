package dev.belay.system;

import dev.belay.bench.scale.SimulatedCluster;
import dev.belay.bench.scale.SimulatedVms;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Loads the web console's overview and VM table for a simulated cluster of 1,000 VMs and 20
 * servers, and prints the render time. Only two of the servers are running.
 */
@Tag("console")
class LargeOverviewTest {
    /** Polls until the first row is painted, and yields the milliseconds since navigation began. */
    private static final String RENDER_TIME_SCRIPT =
            """
            new Promise(function look(done) {
              if (document.querySelector('%s')) requestAnimationFrame(() => setTimeout(() => done(performance.now())));
              else setTimeout(look, 5, done);
            })
            """;

    @Test
    void showsAllServersAndFirstPageOfVms(@TempDir Path directory) throws IOException {
        try (var cluster = SimulatedCluster.start(Map.of(), 18);
                var browser = new Browser(directory)) {
            var vms = new SimulatedVms(cluster);
            vms.create(800, false);
            vms.create(200, true);
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            for (int run = 0; run < 5; run++) {
                browser.open(cluster.baseUri("alpha"));
                System.out.printf(
                        "measured: overview shown after %d ms, of which GET /overview took %d ms%n",
                        browser.evaluate(RENDER_TIME_SCRIPT.formatted(".map .row")).asLong(),
                        browser.evaluate(
                                        "performance.getEntriesByType('resource').find((it) => it.name.endsWith('/overview')).duration")
                                .asLong());
            }

            browser.awaitText(".map", "absent18", "100 of 1000 VMs");
            browser.saveScreenshots("large");
            measureTable(browser, cluster.baseUri("alpha").resolve("/#/vms"));
        }
    }

    private static void measureTable(Browser browser, URI page) throws IOException {
        for (int run = 0; run < 5; run++) {
            browser.open(page);
            System.out.printf(
                    "measured: table shown after %d ms, sorted in %d ms, filtered in %d ms%n",
                    browser.evaluate(RENDER_TIME_SCRIPT.formatted("#vms tbody tr")).asLong(),
                    millisUntilPainted(browser, "document.querySelector('#vms th button').click()"),
                    millisUntilPainted(
                            browser,
                            "Object.assign(document.querySelector('[name=text]'), {value: '1'}).dispatchEvent(new Event('input'))"));
        }
        browser.open(page);
        browser.awaitText("main", "100 of 1000 VMs");
        browser.saveScreenshots("large-table");
    }

    private static long millisUntilPainted(Browser browser, String action) {
        return browser.evaluate(
                        "new Promise((done) => { const start = performance.now(); %s; requestAnimationFrame(() => setTimeout(() => done(performance.now() - start))); })"
                                .formatted(action))
                .asLong();
    }
}
