package dev.belay.cli.apply;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.belay.cli.TestCli;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.vm.CapacityOverride;
import dev.belay.http.MockResponse;
import dev.belay.http.TestNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ApplyCommandTest {
    private static final String WEB =
            """
            name: web
            memoryMiB: 128
            description: Büro
            disks:
              - name: root
                kind: mirrored
                sizeMiB: 64M
            nics:
              - {bridge: br0}
            """;
    private static final String BACKUPS =
            """
            kind: backup-job
            name: nightly
            target: nas
            ---
            kind: backup-target
            name: nas
            directory: /backup
            """;

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private final TestCli cli = new TestCli(node);

    @TempDir private Path directory;

    private void write(String name, String text) throws IOException {
        Files.createDirectories(directory.resolve(name).getParent());
        Files.writeString(directory.resolve(name), text);
    }

    private int apply(String options) {
        return cli.run(("apply -f " + directory + " " + options).strip());
    }

    @Test
    void stopsAtFirstPreviewThatTimesOut() throws IOException {
        write("app.yaml", WEB.replace("web", "app"));
        write("web.yaml", WEB);
        var previews = new AtomicInteger();
        var server =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext(
                "/",
                exchange -> {
                    if (exchange.getRequestMethod().equals("GET")) {
                        MockResponse.sendJson(exchange, 200, "[]");
                    } else {
                        previews.incrementAndGet();
                        MockResponse.sendJson(
                                exchange,
                                503,
                                "{\"type\": \"urn:belay:problem:outcome-unknown\", \"detail\": \"Timed out\"}");
                    }
                });
        server.start();
        try {
            assertThat(apply("--api http://127.0.0.1:" + server.getAddress().getPort()))
                    .isEqualTo(1);
            assertThat(cli.err()).contains("Timed out");
            assertThat(previews).hasValue(1);
        } finally {
            server.stop(0);
        }
    }

    @Test
    void createsEverythingAndThenChangesNothing() throws IOException {
        write("vms/app.yml", WEB.replace("web", "app") + "after: [web]\n");
        write("vms/web.yaml", WEB);
        write("backups.yaml", BACKUPS);
        write(".git/config.json", "not read");
        write("vms/.web.yaml", "not read");

        assertThat(apply("--dry-run")).as(cli::err).isZero();
        assertThat(node.cluster.vms()).isEmpty();
        assertThat(apply("")).as(cli::err).isZero();
        assertThat(cli.out().lines())
                .containsSubsequence(
                        "create backup target nas",
                        "create VM web",
                        "create VM app",
                        "create backup job nightly");

        int requests = node.cluster.vmRequests.size();
        assertThat(apply("")).isZero();
        assertThat(cli.out()).isEmpty();
        assertThat(cli.err()).contains("0 created, 0 changed, 0 deleted, 4 unchanged");
        assertThat(node.cluster.vmRequests).hasSize(requests);
    }

    @Test
    void printsDifferencesAndDefersHardware() throws IOException {
        write("all.yaml", WEB + "---\n" + BACKUPS);
        apply("");
        write(
                "all.yaml",
                WEB.replace("128", "256")
                        + "tags: [prod]\n---\n"
                        + BACKUPS.replace("target: nas", "target: nas\nkeepDaily: 9"));

        assertThat(apply("")).as(cli::err).isZero();
        assertThat(cli.out())
                .contains(
                        "change VM web",
                        "  memoryMiB from 128 to 256 (at the next start)\n",
                        "  tags added (prod)\n",
                        "  keepDaily from 7 to 9\n");
        assertThat(node.cluster.vms().getFirst().spec().memoryMiB()).isEqualTo(128);
        assertThat(apply("")).isZero();
        assertThat(cli.out()).isEmpty();
    }

    @Test
    void oneBadFileChangesNothingAndIsNamedWithItsLine() throws IOException {
        write("a.yaml", WEB.replace("web", "good"));
        write(
                "b.yaml",
                WEB.replace("web", "first")
                        + "---\n"
                        + WEB.replace("kind: mirrored", "kind: mirror-ish"));
        write(
                "c.json",
                "[\n{\"name\": \"x\",\n\"memoryMiB\": \"lots\", \"kernel\": \"/k\", \"initrd\": \"/i\"}]");
        write("d.yaml", "name: tabs\ndisks:\n\t- name: root\n");
        write("e.yaml", WEB.replace("web", "good"));

        assertThat(apply("")).isEqualTo(1);
        assertThat(cli.err())
                .contains(
                        "b.yaml:16: disks[0].kind",
                        "c.json:3: memoryMiB",
                        "d.yaml:3:",
                        "e.yaml:1: name: already defined in",
                        "Nothing was changed");
        assertThat(node.cluster.vmRequests).isEmpty();
    }

    @Test
    void errorThatOnlyClusterFindsChangesNothing() throws IOException {
        write("web.yaml", WEB);
        apply("");
        write("web.yaml", WEB.replace("64M", "32M"));
        write("new.yaml", WEB.replace("web", "added"));
        write(
                "job.yaml",
                "kind: backup-job\nname: one\ntarget: gone\n---\nkind: backup-job\nname: two\ntarget: gone\neveryHours: 5\n");

        assertThat(apply("")).isEqualTo(1);
        assertThat(cli.err())
                .contains(
                        "web.yaml:1:",
                        "cannot be shrunk",
                        "job.yaml:3: target",
                        "job.yaml:8: everyHours");
        assertThat(node.cluster.vms()).hasSize(1);
    }

    @Test
    void filesAsWindowsSavesThemGiveSameResult() throws IOException {
        write("web.yaml", WEB);
        apply("");
        Files.delete(directory.resolve("web.yaml"));
        var text = "\uFEFF" + WEB.replace("\n", " \r\n");

        for (var charset : List.of(UTF_8, StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
            Files.writeString(directory.resolve("WEB.YAML"), text, charset);
            assertThat(apply("")).as(cli::err).isZero();
            assertThat(cli.err()).as("%s", charset).contains("0 changed, 0 deleted, 1 unchanged");
            Files.writeString(directory.resolve("WEB.YAML"), text.replace("64M", "big"), charset);
            assertThat(apply("")).isEqualTo(1);
            assertThat(cli.err()).contains("WEB.YAML:7: disks[0].sizeMiB");
        }
    }

    @Test
    void deletesOnlyStoppedVmsAndOnlyWhenAsked() throws IOException {
        node.createVm("old");
        write("web.yaml", WEB);

        assertThat(apply("--prune --yes")).isEqualTo(1);
        assertThat(cli.err()).contains("'old' is in no file, but is not stopped");
        cli.output("vm stop old");
        assertThat(apply("")).isZero();
        assertThat(apply("--prune")).isEqualTo(1);
        assertThat(node.cluster.vms()).hasSize(2);
        assertThat(apply("--prune --yes")).isZero();
        assertThat(node.cluster.vms()).extracting(vm -> vm.name().value()).containsExactly("web");
    }

    @Test
    void editBetweenComparisonAndChangeIsDetected() throws Exception {
        write("all.yaml", WEB + "---\n" + BACKUPS);
        apply("");
        write(
                "all.yaml",
                WEB
                        + "priority: 5\n---\n"
                        + BACKUPS.replace("target: nas", "target: nas\nkeepDaily: 9"));

        try (var client = new ApiClient(List.of(node.uri()), Optional.empty(), Optional.empty())) {
            var options = new VmOptions(true, new CapacityOverride());
            var steps =
                    new Planner(
                                    client,
                                    DefinitionFiles.read(List.of(directory)).definitions(),
                                    options)
                            .plan(() -> {});
            cli.output("vm change web --priority 6");
            cli.output("backup job set nightly --target nas --all --keep-daily 2");

            assertThat(steps)
                    .filteredOn(step -> step.action() == Step.Action.CHANGE)
                    .hasSize(2)
                    .allSatisfy(step ->
                            assertThatThrownBy(() -> step.run(client, options))
                                    .hasMessageContaining("changed by someone else"));
        }
        assertThat(node.cluster.vms().getFirst().spec().priority()).isEqualTo(6);
    }

    @Test
    void damagedFilesGiveErrorsWithLines() throws IOException {
        var random = new Random(82);
        var original = (WEB + "---\n" + BACKUPS).getBytes(UTF_8);
        for (int round = 0; round < 300; round++) {
            var damaged = Arrays.copyOf(original, 1 + random.nextInt(original.length));
            damaged[random.nextInt(damaged.length)] = (byte) random.nextInt(256);
            Files.write(directory.resolve("x.yaml"), damaged);

            assertThat(DefinitionFiles.read(List.of(directory)).errors())
                    .allMatch(error -> error.matches("(?s).*x\\.yaml:[0-9]+: .+"));
        }
    }

    @Test
    void postponedVmStillStartsBeforeThoseThatNeedIt() throws IOException {
        var withAddress = WEB.replace("br0", "br0, mac: '52:54:00:00:00:01'");
        write("web.yaml", withAddress);
        apply("");
        cli.output("vm stop web --kill");
        write("web.yaml", withAddress.replace(":01", ":02"));
        write("a.yaml", withAddress.replace("web", "db"));
        write("b.yaml", WEB.replace("web", "app") + "after: [db]\n");

        assertThat(apply("")).as(cli::err).isZero();
        assertThat(cli.out().lines())
                .containsSubsequence("change VM web", "create VM db", "create VM app");
    }

    @Test
    void newJobNamesItsZoneAndUnusedTag() throws IOException {
        write("web.yaml", WEB + "tags: [production]\n");
        write(
                "backups.yaml",
                BACKUPS.replace("target: nas", "target: nas\nat: '02:00'\ntag: prod"));

        assertThat(apply("--dry-run")).as(cli::err).isZero();
        assertThat(cli.out() + cli.err()).contains("times are in UTC", "none has the tag 'prod'");
    }
}
