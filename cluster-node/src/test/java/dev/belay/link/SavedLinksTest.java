package dev.belay.link;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.link.ClusterLinks;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SavedLinksTest {
    @Test
    void roundTripsAndReportsDamageAsAnIoError(@TempDir Path directory) throws IOException {
        var file = directory.resolve("links");
        var links =
                new ClusterLinks(
                        List.of(
                                new ClusterLinks.Link(
                                        "10.1.0.0/24",
                                        true,
                                        List.of(
                                                new ClusterLinks.NodeAddress(
                                                        new ServerName("alpha"), "10.1.0.1"))),
                                new ClusterLinks.Link("10.2.0.0/30", false, List.of())));
        SavedLinks.write(file, links);
        assertThat(SavedLinks.read(file)).isEqualTo(links);

        var original = Files.readAllBytes(file);
        var random = new Random(78);
        for (int i = 0; i < 300; i++) {
            var damaged = original.clone();
            damaged[random.nextInt(damaged.length)] = (byte) random.nextInt(128);
            Files.write(file, damaged);
            try {
                assertThat(SavedLinks.read(file).links())
                        .allMatch(link -> link.network().prefixLength() <= 32);
            } catch (IOException e) {
                assertThat(e).hasMessageContaining("is damaged");
            }
        }
    }
}
