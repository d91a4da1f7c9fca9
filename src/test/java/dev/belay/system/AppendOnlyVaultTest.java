package dev.belay.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.BackupDirectory;
import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Copies backups to the lab's own append-only server, uses the cluster's credentials to delete and
 * forge copies there, prunes it, and restores the VMs into an empty cluster.
 */
@Tag("backup")
class AppendOnlyVaultTest {
    private static final List<String> VMS = List.of("db", "web");

    private final Path directory;
    private final Path credentials;
    private final Path storage;
    private final Path repository;
    private String address = "";

    AppendOnlyVaultTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        credentials = directory.resolve("offsite.env");
        storage = directory.resolve("vault");
        repository = storage.resolve("belay");
        DurableFile.writeSecret(
                credentials,
                (RestServer.LOGIN
                                + "RESTIC_PASSWORD=test\nRESTIC_CACHE_DIR="
                                + directory.resolve("cache"))
                        .getBytes(UTF_8));
    }

    @Test
    void copiesSurviveEverythingThatTheClustersCredentialsAllow() throws Exception {
        var checksums = new HashMap<String, String>();
        Instant attackedAt;
        try (var lab = startLab("vault")) {
            address = lab.apiUri("alpha").getHost().replaceFirst("\\d+$", "1");
            var cluster = new ClusterDriver(lab);
            var vms = new ArrayList<ChecksummedVm>();
            for (var name : VMS) {
                vms.add(ChecksummedVm.create(cluster, name, "{}"));
            }
            try (var _ = new RestServer(storage, address, false)) {
                checkUnprotected(cluster);
            }
            try (var _ = new RestServer(storage, address, true)) {
                var old = Set.copyOf(filesIn("snapshots"));
                for (var vm : vms) {
                    vm.writeAtRandom(new Random(109));
                    checksums.put(vm.name(), vm.checksum());
                }
                checkProtected(cluster);
                assertThat(filesIn("snapshots")).as("the job removes nothing").containsAll(old);
                for (var file : old) {
                    Files.setLastModifiedTime(
                            file, FileTime.from(Instant.now().minus(Duration.ofDays(40))));
                }
                attackedAt = awaitNextSecond();
                tryToDeleteEverything();
                forgeCopies();
            }
        }
        checkPruning(attackedAt);
        try (var lab = startLab("empty")) {
            var cluster = new ClusterDriver(lab);
            for (var vm : VMS) {
                var fetched = Files.createDirectory(directory.resolve("fetched-" + vm));
                onVault("fetch %s --to %s --before %s".formatted(vm, fetched, attackedAt));
                cluster.belay(
                        "vm restore %s --wait"
                                .formatted(BackupDirectory.listIn(fetched).getLast().path()));
                assertThat(
                                ChecksummedVm.checksumOf(
                                        lab.disksDirectory(cluster.serverOf(vm))
                                                .resolve("legs/" + vm + "/data.raw")))
                        .isEqualTo(checksums.get(vm));
            }
        }
    }

    private void checkUnprotected(ClusterDriver cluster) throws IOException {
        cluster.belay("backup offsite init" + remote());
        cluster.belay(
                "backup target set nas %s --append-only%s"
                        .formatted(Files.createDirectory(directory.resolve("nas")), remote()));
        assertThat(cluster.belay("backup targets")).containsIgnoringCase("unchecked");
        var startedAt = Instant.now();
        cluster.belay(
                "backup job set nightly --target nas --all --keep-last 1 --keep-daily 0 --keep-weekly 0 --keep-monthly 0");
        awaitCopiedSince(cluster, startedAt);

        assertThat(cluster.belay("backup targets")).containsIgnoringCase("unprotected");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.overview().contains("are not protected from deletion"));
        var check = cluster.tryBelay("backup offsite check" + remote());
        assertThat(check.exitCode()).isEqualTo(1);
        assertThat(check.output()).contains("Not protected");
    }

    private void checkProtected(ClusterDriver cluster) throws IOException {
        var startedAt = Instant.now();
        cluster.belay("backup job run nightly");
        awaitCopiedSince(cluster, startedAt);

        assertThat(
                        cluster.lab()
                                .get("/api/v1/backup-targets")
                                .orElseThrow()
                                .at("/0/protection")
                                .asString())
                .isEqualTo("PROTECTED");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> assertThat(cluster.overview()).doesNotContain("off-site"));
        assertThat(cluster.belay("backup offsite check" + remote())).contains("Protected");
        assertThat(filesIn("locks")).isEmpty();
    }

    /** These are the requests that restic's forget, prune and key commands would send. */
    private void tryToDeleteEverything() throws IOException, InterruptedException {
        var files = filesIn("");
        var login =
                "Basic " + Base64.getEncoder().encodeToString("belay:p@ss:w/rd 1".getBytes(UTF_8));
        try (var client = HttpClient.newHttpClient()) {
            for (var file : files) {
                var content = Files.readAllBytes(file);
                var path =
                        repository.relativize(file).toString().replaceFirst("^data/../", "data/");
                for (var method : List.of("DELETE", "POST")) {
                    var request =
                            HttpRequest.newBuilder(URI.create(RestServer.url(address) + path))
                                    .header("Authorization", login)
                                    .method(method, HttpRequest.BodyPublishers.ofString("gone"))
                                    .build();
                    assertThat(
                                    client.send(request, HttpResponse.BodyHandlers.discarding())
                                            .statusCode())
                            .as("%s %s", method, path)
                            .isEqualTo(403);
                }
                assertThat(file).hasBinaryContent(content);
            }
        }
        assertThat(files).hasSizeGreaterThan(10);
    }

    /** Each forgery claims to be the newest, or the first of a month, in a real VM's series. */
    private void forgeCopies() throws IOException {
        for (var snapshot :
                Mappers.PLAIN.readTree(restic("snapshots", "--json", "--tag=belay,sequence=2"))) {
            var tags =
                    snapshot.path("tags")
                            .valueStream()
                            .map(JsonNode::asString)
                            .filter(tag -> !tag.matches("(sequence|bytes)=.*"))
                            .collect(Collectors.joining(","));
            for (var time : List.of("2099-01-01 00:00:00", "2001-01-01 00:00:00")) {
                restic(
                        "backup",
                        "--time=" + time,
                        "--host=" + snapshot.path("hostname").asString(),
                        "--tag=" + tags + ",sequence=999",
                        credentials.toString());
            }
        }
    }

    private void checkPruning(Instant attackedAt) throws IOException {
        var prune = "prune --keep-daily 0 --keep-weekly 0 --keep-monthly 0";
        var garbage =
                Files.writeString(repository.resolve("index").resolve("0".repeat(64)), "garbage");
        var before = filesIn("snapshots");
        assertThatThrownBy(() -> onVault(prune)).hasMessageContaining("nothing was removed");
        assertThat(filesIn("snapshots")).isEqualTo(before);
        Files.delete(garbage);
        Files.writeString(repository.resolve("locks").resolve("0".repeat(64)), "planted");
        assertThatThrownBy(() -> onVault(prune)).hasMessageContaining("--clear-locks");

        onVault(prune + " --clear-locks");

        assertThat(filesIn("snapshots"))
                .as("all but the two copies from 40 days ago")
                .hasSize(before.size() - VMS.size());
        assertThat(Mappers.PLAIN.readTree(onVault("list --json")).size())
                .as("real and forged")
                .isEqualTo(3 * VMS.size());
        assertThat(
                        Mappers.PLAIN
                                .readTree(onVault("list --json --before " + attackedAt))
                                .findValuesAsString("vm"))
                .isEqualTo(VMS);
    }

    private List<Path> filesIn(String name) throws IOException {
        try (var files = Files.walk(repository.resolve(name))) {
            return files.filter(Files::isRegularFile).sorted().toList();
        }
    }

    private String remote() {
        return " --repository rest:%s --credentials %s"
                .formatted(RestServer.url(address), credentials);
    }

    private String onVault(String arguments) throws IOException {
        return Script.run(
                "../../belay backup offsite %s --repository %s --credentials %s"
                        .formatted(arguments, repository, credentials)
                        .split(" ", -1));
    }

    private String restic(String... arguments) throws IOException {
        var location =
                "rest:" + RestServer.url(address).replace("//", "//belay:p%40ss%3Aw%2Frd%201@");
        return Script.run(
                Stream.concat(
                                Stream.of(
                                        "env",
                                        "RESTIC_PASSWORD=test",
                                        "restic",
                                        "--no-cache",
                                        "--repo",
                                        location),
                                Stream.of(arguments))
                        .toArray(String[]::new));
    }

    private static Instant awaitNextSecond() {
        var second = Instant.now().truncatedTo(ChronoUnit.SECONDS).plusSeconds(1);
        await().until(() -> Instant.now().isAfter(second));
        return second;
    }

    private static Lab startLab(String name) {
        return Lab.up(
                LabOptions.of(name, 2, 1)
                        .withStartupTimeout(ClusterDriver.TIMEOUT)
                        .boundToThisProcess());
    }

    private static void awaitCopiedSince(ClusterDriver cluster, Instant time) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(
                                        cluster.lab()
                                                .get("/api/v1/backup-jobs")
                                                .orElseThrow()
                                                .at("/0/vms"))
                                .hasSize(VMS.size())
                                .allSatisfy(result ->
                                        assertThat(
                                                        Instant.parse(
                                                                result.at("/copied/began")
                                                                        .asString(
                                                                                Instant.EPOCH
                                                                                        .toString())))
                                                .as("%s", result)
                                                .isAfter(time)));
    }
}
