package dev.belay.system;

import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.lab.SiteLink;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/**
 * Two labs with 50 ms between them. Hamburg has two servers and a witness, and Berlin one server.
 */
record TwoSites(ClusterDriver hamburg, ClusterDriver berlin) implements AutoCloseable {
    static final Duration DELAY = Duration.ofMillis(25);

    static TwoSites start() {
        var sites = new TwoSites(startLab("hamburg", 2, 1), startLab("berlin", 1, 0));
        sites.connect();
        return sites;
    }

    private static ClusterDriver startLab(String name, int servers, int witnesses) {
        return new ClusterDriver(
                Lab.up(
                        LabOptions.of(name, servers, witnesses)
                                .withStartupTimeout(ClusterDriver.TIMEOUT)
                                .withSettings(
                                        "belay.site.silence-before-takeover = 20s\nbelay.calm.cool-down = 1s")
                                .boundToThisProcess()));
    }

    SiteLink link() {
        return hamburg.lab().linkTo(berlin.lab());
    }

    void connect() {
        link().connect(DELAY, 100);
    }

    ClusterDriver otherThan(ClusterDriver site) {
        return site.equals(hamburg) ? berlin : hamburg;
    }

    static JsonNode replication(ClusterDriver site, String vm) {
        return site.lab()
                .get("/api/v1/replications")
                .orElseThrow()
                .valueStream()
                .filter(each -> each.path("name").asString().equals(vm))
                .findFirst()
                .orElse(MissingNode.getInstance());
    }

    static JsonNode awaitReplication(ClusterDriver site, String vm, Predicate<JsonNode> condition) {
        return await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .ignoreExceptions()
                .until(() -> replication(site, vm), condition);
    }

    /** Waits until the site's standby shows a time after this call. */
    static JsonNode awaitNewPoint(ClusterDriver site, String vm) {
        var now = Instant.now();
        return awaitReplication(
                site,
                vm,
                view ->
                        view.path("role").asString().equals("STANDBY")
                                && view.hasNonNull("pointAt")
                                && Instant.parse(view.path("pointAt").asString()).isAfter(now));
    }

    /** Returns the directory of Berlin's only standby. */
    Path standbyDirectory() throws IOException {
        try (var directories =
                Files.list(berlin.lab().disksDirectory("alpha").resolve("standbys"))) {
            return directories
                    .max(Comparator.comparingLong(directory -> directory.toFile().lastModified()))
                    .orElseThrow();
        }
    }

    /**
     * Returns what {@link ChecksummedVm#checksum} would be on the standby, whose file may end
     * early.
     */
    String checksumOfStandby(int sizeMiB, Path scratch) throws IOException {
        var copy =
                Files.copy(
                        standbyDirectory().resolve("data.raw"),
                        scratch.resolve("standby.raw"),
                        StandardCopyOption.REPLACE_EXISTING);
        Script.run("truncate", "-s", sizeMiB + "M", copy.toString());
        return ChecksummedVm.checksumOf(copy);
    }

    @Override
    public void close() {
        berlin.lab().close();
        hamburg.lab().close();
    }
}
