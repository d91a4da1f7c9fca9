package dev.belay.system;

import dev.belay.bench.scale.SimulatedCluster;
import dev.belay.bench.scale.SimulatedVms;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Loads the web console's overview page for a simulated cluster of 1,000 VMs and 20 servers, and
 * prints the render time. Only two of the servers are running.
 */
@Tag("console")
class LargeOverviewTest {
    /** Polls until the first row is painted, and yields the milliseconds since navigation began. */
    private static final String RENDER_TIME_SCRIPT =
            """
            new Promise(function look(done) {
              if (document.querySelector('.map .row')) requestAnimationFrame(() => setTimeout(() => done(performance.now())));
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
            for (int run = 0; run < 9; run++) {
                browser.open(cluster.baseUri("alpha"));
                System.out.printf(
                        "measured: overview shown after %d ms, of which GET /overview took %d ms%n",
                        browser.evaluate(RENDER_TIME_SCRIPT).asLong(),
                        browser.evaluate(
                                        "performance.getEntriesByType('resource').find((it) => it.name.endsWith('/overview')).duration")
                                .asLong());
            }

            browser.awaitText(".map", "absent18", "100 of 1000 VMs");
            browser.saveScreenshots("large");
        }
    }
}
