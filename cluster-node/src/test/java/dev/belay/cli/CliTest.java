package dev.belay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.TestBackups;
import dev.belay.cli.access.LoginCommand;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.TestNode;
import dev.belay.input.Mappers;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.GuestProblem;
import dev.belay.replica.DiskFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/**
 * Runs the CLI against a node with a fake cluster. Exit code 1 means a failure, 2 a usage error,
 * and 3 that a backup could not be verified.
 */
@Timeout(300)
class CliTest {
    private final TestNode node = new TestNode();
    private final Socket closedPortReservation = new Socket();
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir Path directory;
    private String specFile = "";

    @BeforeEach
    void writeSpec() throws IOException {
        specFile =
                Files.writeString(directory.resolve("web.json"), TestNode.validVmSpec("web"))
                        .toString();
    }

    @AfterEach
    void close() throws IOException {
        node.close();
        closedPortReservation.close();
    }

    @Test
    void createsAndShowsVm() {
        assertThat(belay("vm create -f " + specFile)).isZero();
        assertThat(out()).startsWith("web: ");
        assertThat(belay("vm list")).isZero();
        assertThat(out())
                .startsWith("NAME  LEVEL    DESIRED  STATE")
                .contains("web   RESTART  RUNNING  Running  PROTECTED")
                .contains("192.0.2.7");
        assertThat(belay("vm show web")).isZero();
        assertThat(out())
                .contains("explanation          Running on server alpha", "secondary            -");
    }

    @Test
    void acceptsYamlFile() throws IOException {
        var yaml =
                Files.writeString(
                        directory.resolve("db.yaml"),
                        "name: db\nmemoryMiB: 64\nkernel: /k\ninitrd: /i\n");

        assertThat(belay("vm create --no-start --wait -f " + yaml)).isZero();
        assertThat(out()).startsWith("db: Stopped");
    }

    @Test
    void createsSeveralVmsFromOneFile() throws IOException {
        var specTemplate = "name: %s\nmemoryMiB: 64\nkernel: /k\ninitrd: /i\n";
        var multiVmFile =
                Files.writeString(
                        directory.resolve("Büro.yaml"),
                        specTemplate.formatted("db") + "---\n" + specTemplate.formatted("shop"));

        assertThat(belay("vm create --wait -f " + multiVmFile)).isZero();
        assertThat(out()).contains("db: Running", "shop: Running");
        assertThat(belay("vm create -f " + multiVmFile)).isEqualTo(1);
        assertThat(err()).contains("VM 'db'", "exists", "same specification");
        assertThat(belay("vm create --if-missing --json -f " + multiVmFile)).isZero();
        assertThat(out()).startsWith("[{\"name\":\"db\"");
    }

    @Test
    void createIsIdempotentWithIfMissingOption() throws IOException {
        assertThat(belay("vm create --if-missing -f " + specFile)).isZero();
        assertThat(belay("vm create --if-missing --wait -f " + specFile)).isZero();
        assertThat(out()).startsWith("web: Running");

        Files.writeString(Path.of(specFile), TestNode.validVmSpec("web").replace("128", "256"));
        assertThat(belay("vm create --if-missing -f " + specFile)).isEqualTo(1);
        assertThat(err()).contains("memoryMiB is 128", "256");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"vms", "vms/web", "vms/web/failovers", "servers", "servers/alpha", "events"})
    void jsonOutputEqualsApiResponse(String path) throws Exception {
        belay("vm create -f " + specFile);
        var args =
                switch (path) {
                    case "vms" -> "vm list";
                    case "vms/web" -> "vm show web";
                    case "vms/web/failovers" -> "vm failovers web";
                    case "servers" -> "server list";
                    case "servers/alpha" -> "server show alpha";
                    default -> "events";
                };

        assertThat(belay(args + " --json")).isZero();
        assertThat(out()).isEqualTo(fetchBody(path) + System.lineSeparator());
    }

    @Test
    void statusExitsWith1WhenActionIsNeeded() {
        belay("vm create -f " + specFile);

        assertThat(belay("status")).as("a server never joined").isEqualTo(1);
        assertThat(out())
                .startsWith("All VMs are running and protected")
                .contains("1 problem", "1 VM")
                .contains("Server beta", "never joined", "What to do: Start Belay");
        assertThat(belay("status --json")).isEqualTo(1);
        assertThat(out()).contains("\"act\":true");
    }

    @Test
    void whatIfCommandPrintsForecast() {
        belay("vm create -f " + specFile);

        assertThat(belay("what-if alpha")).isZero();
        assertThat(out())
                .startsWith("If alpha fails")
                .contains(
                        "all VMs keep running or recover",
                        "1 VM would restart",
                        "web restarts on beta");
        assertThat(belay("what-if omega")).isEqualTo(1);
        assertThat(err()).contains("no server or witness named 'omega'");
    }

    @Test
    void failoverDrillPrintsForecastAndMeasurement() {
        belay("vm create -f " + specFile);

        assertThat(belay("drill alpha")).isZero();
        assertThat(out())
                .containsPattern("^VM +PREDICTED +MEASURED")
                .contains("web  restarts on beta  restarts on beta after")
                .contains("went as predicted");
        assertThat(err()).contains("alpha is isolated");
    }

    @Test
    void rejectsBackupThatIsTruncatedOrFromNewerRelease() throws IOException {
        var file = directory.resolve("vm.json");
        var completeSpec = TestNode.validVmSpec("web");
        for (var damagedSpec : List.of("", completeSpec.substring(0, 30))) {
            Files.writeString(file, damagedSpec);
            assertThat(belay("vm restore " + directory)).isEqualTo(1);
            assertThat(err()).contains("The backup is damaged");
        }
        for (var newerField : List.of("{\"gpu\": true,", "{\"firmware\": \"coreboot\",")) {
            Files.writeString(file, newerField + completeSpec.substring(1));
            assertThat(belay("vm restore " + directory)).isEqualTo(1);
            assertThat(err()).contains("newer version", "update Belay");
        }
        Files.writeString(file, completeSpec);
        assertThat(belay("vm restore " + directory)).isZero();
    }

    @Test
    void restoresBackupWhoseIsoIsMissing() throws IOException {
        Files.writeString(
                directory.resolve("vm.json"),
                "{\"cdroms\": [{\"name\": \"cd\", \"image\": \"drivers\"}],"
                        + TestNode.validVmSpec("web").substring(1));

        assertThat(belay("vm restore " + directory)).isZero();
        assertThat(err()).contains("WARNING", "empty CD drives", "drivers");
    }

    @Test
    void rejectsDamagedBackupAndSuggestsLastIntactBackup() throws IOException {
        var backups = new TestBackups(directory);
        for (var name : List.of("old", "good", "bad")) {
            backups.saveAndPrune(name, TestBackups.context("a", "1", "daily"), 0);
        }
        backups.saveAndPrune("foreign", TestBackups.context("b", "2", "daily"), 0);
        Files.write(directory.resolve("bad/root.qcow2"), new byte[512]);
        belay("vm create -f " + specFile);

        assertThat(belay("vm restore %s/bad --replace".formatted(directory))).isEqualTo(1);
        assertThat(err()).contains("root.qcow2 does not match", directory + "/good");
        assertThat(belay("vm restore %s/good".formatted(directory))).isEqualTo(1);
        assertThat(err()).contains("exists", "--replace");
        assertThat(belay("vm backup verify " + directory)).isEqualTo(1);
        assertThat(out()).contains("bad: damaged", "good: intact");
        assertThat(belay("vm backup verify %s/good".formatted(directory))).isZero();
        Files.delete(directory.resolve("old/backup.json"));
        assertThat(belay("vm backup verify %s/old".formatted(directory))).isEqualTo(3);
        assertThat(belay("vm restore %s/good --replace --json".formatted(directory))).isZero();
        assertThat(out()).contains("/good/root.qcow2");
    }

    @Test
    void restoreWarnsAboutDoubtAndAboutFilesOutsideBackup() throws IOException {
        new TestBackups(directory)
                .saveAndPrune(
                        "odd",
                        TestBackups.context("a", "1", "daily")
                                .withSourceDoubt(Optional.of("the copies differ")),
                        0);
        var spec = directory.resolve("odd/vm.json");
        Files.writeString(
                spec,
                "{\"kernel\": \"/boot/vmlinuz\", \"initrd\": \"/root/secret\","
                        + Files.readString(spec).substring(1));
        TestBackups.updateChecksum(spec);
        Files.createSymbolicLink(directory.resolve("latest"), Path.of("odd"));

        assertThat(belay("vm backup verify %s/latest".formatted(directory))).isZero();
        assertThat(out()).contains("odd: intact", "doubtful, because the copies differ");
        assertThat(belay("vm restore %s/odd --no-start".formatted(directory)))
                .as("%s", err())
                .isZero();
        assertThat(err())
                .contains(
                        "doubtful, because the copies differ", "not in the backup", "/root/secret");
    }

    @Test
    void backupJobVerifiesMonthlyUnlessToldOtherwise() {
        assertThat(belay("backup target set nas /backup")).isZero();
        var setJob = "backup job set all --target nas --all";

        assertThat(belay(setJob)).isZero();
        assertThat(out()).contains("every 30 day");
        assertThat(belay(setJob + " --verify-every 7")).isZero();
        assertThat(out()).contains("every 7 day");
        assertThat(belay(setJob + " --verify-every never")).isZero();
        assertThat(out()).contains("Never verifies");
        assertThat(belay(setJob + " --verify-every weekly")).isEqualTo(2);
        assertThat(belay(setJob + " --verify-every 366")).isEqualTo(1);
        assertThat(err()).contains("verifyEveryDays", "365");
    }

    @Test
    void backupVerificationReportsEmptyDirectoryAsDamaged() throws IOException {
        new TestBackups(directory).saveAndPrune("good", TestBackups.context("a", "1", "daily"), 0);
        Files.createDirectory(directory.resolve("notes"));
        Files.copy(directory.resolve("good/vm.json"), directory.resolve("vm.json"));
        assertThat(belay("vm backup verify " + directory)).isZero();

        Files.createDirectory(directory.resolve("web-20261223-031500"));
        assertThat(belay("vm backup verify " + directory)).isEqualTo(1);
        assertThat(out()).contains("web-20261223-031500: damaged");
        assertThat(belay("vm restore %s/web-20261223-031500".formatted(directory))).isEqualTo(1);
        assertThat(err()).contains(directory + "/good");
    }

    @Test
    void refusesToReplaceVmFromForeignBackupOrSpecWithoutImage() throws IOException {
        var backups = new TestBackups(directory);
        backups.saveAndPrune("ours", TestBackups.context("a", "1", "daily"), 0);
        backups.saveAndPrune("foreign", TestBackups.context("b", "2", "daily"), 0);
        var editedSpec =
                Files.writeString(
                        directory.resolve("edited.json"),
"""
{"name": "web", "memoryMiB": 64, "disks": [{"name": "root", "kind": "MIRRORED", "sizeMiB": 64}]}
""");
        belay("vm create -f " + specFile);

        assertThat(belay("vm restore --replace %s/foreign".formatted(directory))).isEqualTo(1);
        assertThat(err()).contains("another cluster", "vm delete web");
        assertThat(belay("vm restore --replace %s/ours -f %s".formatted(directory, editedSpec)))
                .isEqualTo(1);
        assertThat(err()).contains("root.qcow2", "Nothing was changed");
    }

    @Test
    void backupCannotChooseWhichVmIsReplaced() throws IOException {
        var backups = new TestBackups(directory);
        for (var name : List.of("db-20261223-031500", "edited")) {
            backups.saveAndPrune(name, TestBackups.context("a", "1", "daily"), 0);
        }
        var spec = directory.resolve("edited/vm.json");
        Files.writeString(spec, Files.readString(spec).replace("\"web\"", "\"db\""));
        TestBackups.updateChecksum(spec);
        belay("vm create -f " + specFile);
        var restore = "vm restore --replace " + directory;

        assertThat(belay(restore + "/edited")).isEqualTo(1);
        assertThat(err()).contains("another VM than 'web'");
        assertThat(belay(restore + "/db-20261223-031500")).isEqualTo(1);
        assertThat(err()).contains("would replace the VM 'web'", "--as web");
        assertThat(belay(restore + "/db-20261223-031500 --as web")).isZero();
    }

    @Test
    void restoreDoesNotStartVmWithUnsavedDiskOnBackupStorage() throws IOException {
        Files.writeString(
                directory.resolve("vm.json"),
                """
                {"name": "web", "memoryMiB": 64, "disks": [{"name": "os", "kind": "EPHEMERAL", "path": "%s/os.qcow2"}]}
                """
                        .formatted(directory));

        assertThat(belay("vm restore " + directory)).isEqualTo(1);
        assertThat(err()).contains("os.qcow2", "--no-start");
        assertThat(node.cluster.vms()).isEmpty();
    }

    @Test
    void keepsVmWhenBackupCannotBeRestored() throws IOException {
        Files.writeString(
                directory.resolve("vm.json"),
                """
                {"name": "web", "memoryMiB": 64, "disks": [{"name": "os", "kind": "EPHEMERAL", "path": "debian"}]}
                """);
        belay("vm create -f " + specFile);

        assertThat(belay("vm restore --replace " + directory)).isEqualTo(1);
        assertThat(err()).contains("--as debian", "vm.json");
        assertThat(belay("vm show web")).isZero();
    }

    @Test
    void rejectsBackupScheduleWhenVmHasNoDiskToBackUp() {
        belay("vm create -f " + specFile);

        assertThat(belay("vm backup web --to /backup --every day")).isEqualTo(1);
        assertThat(err()).contains("no mirrored or writable shared disk");
    }

    @Test
    void schedulesAndCancelsMonthlyDrills() {
        assertThat(belay("drill")).isZero();
        assertThat(out()).startsWith("No drills");
        assertThat(belay("drill --every month")).isEqualTo(2);
        assertThat(err()).contains("--at 03:00");
        assertThat(belay("drill --every month --at 24:00")).isEqualTo(1);
        assertThat(err()).contains("a time of day like 03:00");
        assertThat(belay("drill --every month --at 3:00")).isZero();
        assertThat(out()).contains("once a month", "03:00 (");
        assertThat(belay("drill --every never")).isZero();
        assertThat(out()).startsWith("No drills");
    }

    @Test
    void managesDailyBackupSchedule() throws IOException {
        assertThat(belay("vm backup web --to /backup --every day")).isEqualTo(1);
        var mirroredSpec =
                Files.writeString(
                        directory.resolve("mirrored.yaml"),
                        "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 64}]}");
        assertThat(belay("vm create -f " + mirroredSpec)).isZero();
        assertThat(belay("vm backup web --every day")).isEqualTo(2);
        assertThat(belay("vm backup web --to /backup --every week")).isEqualTo(2);
        assertThat(belay("vm backup web --to /backup --at 04:00")).isEqualTo(2);
        assertThat(belay("vm backup web --to backup --every day --at 24:00")).isEqualTo(1);
        assertThat(err()).contains("absolute path", "a time of day like 03:00");
        assertThat(belay("vm backup web --to /backup --every day --keep 7")).isZero();
        assertThat(out()).contains("web", "/backup", "daily", "03:00 (");
        assertThat(belay("vm backups")).isZero();
        assertThat(out()).containsPattern("web +/backup +7 +03:00");
        assertThat(belay("vm backup wep --every never")).isEqualTo(1);
        assertThat(belay("vm backup web --every never")).isZero();
        assertThat(belay("vm backups")).isZero();
        assertThat(out()).startsWith("No backups");
    }

    @Test
    void managesVmLifecycle() {
        belay("vm create -f " + specFile);
        assertThat(belay("vm stop web --kill --wait")).isZero();
        assertThat(out()).startsWith("web: Stopped");
        assertThat(belay("vm start web --wait --json")).isZero();
        assertThat(out()).contains("\"state\":\"Running\"");
        assertThat(belay("vm delete web")).isEqualTo(1);
        assertThat(err()).contains("not stopped").contains("explanation");
        belay("vm stop web --kill --wait");
        assertThat(belay("vm delete web")).isZero();
        assertThat(out()).isEqualTo("web: deleted.%n".formatted());
        assertThat(belay("vm show web")).isEqualTo(1);
        assertThat(err())
                .startsWith("belay: ")
                .contains("no VM named 'web'", "belay vm list")
                .hasLineCount(2);
    }

    @Test
    void stopsAndStartsAllVms() throws IOException {
        var mailSpec =
                Files.writeString(directory.resolve("mail.json"), TestNode.validVmSpec("mail"));
        belay("vm create -f " + specFile);
        belay("vm create -f " + mailSpec);

        assertThat(belay("vm stop --all --kill --wait")).isZero();
        assertThat(out()).contains("web: Stopped", "mail: Stopped");
        assertThat(belay("vm start --all --wait")).isZero();
        assertThat(out()).contains("web: Running", "mail: Running");
        assertThat(belay("vm stop web --all")).isEqualTo(1);
    }

    @Test
    void changesVm() throws IOException {
        belay("vm create --no-start -f " + specFile);
        assertThat(belay("vm change web --memory 256 --cpus 2 --json")).isZero();
        assertThat(out()).contains("\"memoryMiB\":256", "\"cpus\":2");
        var file = Files.writeString(directory.resolve("new.json"), TestNode.validVmSpec("web"));
        assertThat(belay("vm change --json -f " + file)).isZero();
        assertThat(out()).contains("\"memoryMiB\":128", "\"cpus\":1");
        assertThat(belay("vm change web")).isEqualTo(2);
        assertThat(err()).contains("--memory 4096");
    }

    @Test
    void diskCommandsReportThatNoOrphanedDisksExist() {
        assertThat(belay("vm disks")).isZero();
        assertThat(out()).contains("No matching disk files");
        assertThat(err()).contains("Server beta is not responding");
        assertThat(belay("vm disks --remove")).isZero();
        assertThat(out()).contains("Nothing to remove");
        assertThat(belay("vm disks web --remove")).isZero();
        assertThat(out()).contains("Nothing to remove");
        assertThat(belay("vm create --with-old-disks -f " + specFile)).isEqualTo(1);
        assertThat(err()).contains("No orphaned disks", "'web'");
        assertThat(belay("vm create --with-old-disks " + specFile)).isEqualTo(2);
        assertThat(err()).contains("-f before");
    }

    @Test
    void vmListShowsUnhealthyGuest() {
        belay("vm create -f " + specFile);
        var web = new VmName("web");
        var replicaId = ((VmState.Running) node.cluster.vms().getFirst()).replicaId();
        node.cluster.deliver(
                web,
                new VmInput.GuestHealthReported(
                        replicaId, Optional.of(GuestProblem.of("kernel panic"))));

        assertThat(belay("vm list")).isZero();
        assertThat(out()).contains("web: kernel panic");
    }

    @Test
    void vmListShowsStartQueuePosition() {
        node.cluster.shouldExecuteActions = false;
        belay("vm create -f " + specFile);
        var web = new VmName("web");
        node.cluster.progressEstimates = new ProgressEstimates(Map.of(web, 3), Map.of());
        assertThat(belay("vm list")).isZero();
        assertThat(out()).doesNotContain("no. 3");
        node.cluster.deliver(
                web,
                new VmInput.Reserved(new ServerName("alpha"), new Incarnation(1), new Epoch(1)));

        assertThat(belay("vm list")).isZero();
        assertThat(out()).contains("Starting, no. 3");
    }

    /** A script that backs up one VM must not receive the disks of another VM. */
    @Test
    void jsonDiskListIsFilteredByVm() {
        for (var vm : List.of("web", "mail")) {
            node.cluster.diskFiles.add(
                    new DiskFile(
                            new VmName(vm),
                            "data",
                            "/legs/" + vm,
                            false,
                            Optional.empty(),
                            64,
                            64,
                            Instant.EPOCH,
                            true));
        }
        assertThat(belay("vm disks web --json")).isZero();
        assertThat(out()).contains("/legs/web").doesNotContain("mail");
    }

    @Test
    void switchoverWorksAtLevelSystemButNotAtLevelRestart() {
        belay("vm create -f " + specFile);

        assertThat(belay("vm protect web --level system --wait")).isZero();
        assertThat(out()).startsWith("web: Lockstep");
        assertThat(belay("vm switchover web")).isZero();
        node.cluster.deliver(new VmName("web"), new VmInput.BackOffElapsed(new Epoch(2)));
        assertThat(belay("vm list")).isZero();
        assertThat(out()).contains("SYSTEM  RUNNING  Lockstep", "beta     alpha");
        assertThat(belay("vm protect web --level restart --wait")).isZero();
        assertThat(out()).startsWith("web: Running");
        assertThat(belay("vm switchover web")).isEqualTo(1);
        assertThat(err()).contains("two servers");
        assertThat(err()).contains("Nothing was changed", "belay vm show web");
        assertThat(belay("vm protect web")).isEqualTo(2);
        assertThat(belay("vm protect web --level best")).isEqualTo(2);
        assertThat(err()).contains("restart, component or system", "'best'");
    }

    @Test
    void protectCommandDoesNotWaitForStoppedVm() {
        belay("vm create --no-start -f " + specFile);

        assertThat(belay("vm protect web --level system --wait")).isZero();
        assertThat(out()).startsWith("web: Stopped");
        assertThat(belay("vm protect web --level restart --wait")).isZero();
        assertThat(out()).startsWith("web: Stopped");
    }

    @Test
    void timeoutErrorIncludesExpectedState() {
        belay("vm create -f " + specFile);
        node.cluster.shouldExecuteActions = false;

        assertThat(belay("vm protect web --level system --wait --timeout 1")).isEqualTo(1);
        assertThat(err()).contains("'web'", "Lockstep within 1 s", "is Running");
    }

    @Test
    void switchoverWaitsUntilVmRunsOnNewServer() {
        belay("vm create -f " + specFile);
        belay("vm protect web --level system --wait");

        assertThat(belay("vm switchover web --wait")).isZero();
        assertThat(out()).startsWith("web: Running").contains("server beta without a secondary");
    }

    @Test
    void waitOptionPrintsProgressAndTimesOut() {
        node.cluster.shouldExecuteActions = false;

        assertThat(belay("vm create --wait --timeout 1 -f " + specFile)).isEqualTo(1);
        assertThat(out()).isEmpty();
        assertThat(err())
                .contains(
                        "Starting: Reserving memory on server alpha",
                        "Running within 1 s",
                        "belay vm show web");
    }

    @Test
    void printsFailoverTimeline() {
        belay("vm create -f " + specFile);
        node.cluster.failOverFromAlpha(new VmName("web"));

        assertThat(belay("vm failovers web")).isZero();
        assertThat(out())
                .contains("Failover 1: stays on alpha, ", "s in total")
                .contains("start  2026-11-01T12:00:00Z")
                .containsPattern("\\+0\\.000 s  beta +no heartbeat from alpha")
                .contains("(took 0.042 s)");
    }

    @Test
    void listsServers() {
        assertThat(belay("server list")).isZero();
        assertThat(out())
                .contains("INCARNATION  MEMORY MiB  RESERVED MiB  QEMU ")
                .contains("alpha  server   up", "gamma  witness  up", "absent");
        assertThat(belay("server show delta")).isEqualTo(1);
        assertThat(err()).contains("alpha, beta, gamma");
    }

    @Test
    void vmCreatePrintsServerWarnings() {
        node.cluster.eligibilityWarnings = List.of("Its bridge 'br0' has STP on");

        assertThat(belay("vm create --wait -f " + specFile)).isZero();

        assertThat(err()).startsWith("WARNING: alpha, beta: Its bridge 'br0' has STP on.");
        assertThat(out()).startsWith("web: ");
    }

    @Test
    void warnsAboutClockSkew() {
        node.cluster.witnessClockOffset = Optional.of(Duration.ofMillis(-90_400));

        assertThat(belay("server list")).isZero();
        assertThat(out()).startsWith("CLOCKS DIFFER: ").contains("gamma is 90 s behind", "NAME ");
        assertThat(belay("server show gamma")).isZero();
        assertThat(out()).contains("-90");
    }

    @Test
    void warnsAboutApiWithoutAuthentication() {
        node.cluster.witnessApiUnauthenticated = Optional.of(true);

        assertThat(belay("server list")).isZero();
        assertThat(out())
                .startsWith("NO AUTHENTICATION: ")
                .contains("API on gamma", "belay.http.token-file", "NAME ");
    }

    @Test
    void showsUnhealthyServer() {
        node.cluster.failAlphaUplink();

        assertThat(belay("server list")).isZero();
        assertThat(out()).containsPattern("alpha +server +up +FAILED");
        assertThat(belay("server show alpha")).isZero();
        assertThat(out()).contains("UPLINK br0=FAILED: eth0 has no carrier");
    }

    @Test
    void listsEventsByOffsetOrName() {
        belay("vm create -f " + specFile);

        assertThat(belay("events")).isZero();
        assertThat(out()).startsWith("     1  2026-11-01T12:00:00.100Z  vm web  VmCreated");
        assertThat(belay("events --from 2")).isZero();
        assertThat(out()).startsWith("     2  ").doesNotContain("VmCreated");
        assertThat(belay("events web")).isZero();
        assertThat(out()).contains("vm web  VmCreated");
        assertThat(belay("events db")).isZero();
        assertThat(out()).isEmpty();
    }

    @Test
    void followOptionPrintsNewEvents() {
        var followOutput = new StringWriter();
        var thread = Thread.ofVirtual().start(() -> run(followOutput, "events --follow --json"));
        belay("vm create -f " + specFile);

        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> followOutput.toString().contains("VmStarted"));
        assertThat(followOutput.toString().lines().findFirst().orElse(""))
                .startsWith("{\"offset\":1,");
        thread.interrupt();
    }

    @Test
    void printsValidationErrorsWithHint() throws IOException {
        var invalidSpec =
                Files.writeString(
                        directory.resolve("bad.yaml"), "name: Web\nmemoryMiB: -5\nimage: x\n");

        assertThat(belay("vm create -f " + invalidSpec)).isEqualTo(1);
        assertThat(out()).isEmpty();
        assertThat(err())
                .startsWith("belay: name: ")
                .contains("memoryMiB: ", "image: unknown field", "Correct these fields");
        assertThat(belay("vm create -f " + directory.resolve("none.yaml"))).isEqualTo(1);
        assertThat(err()).contains("not found", "none.yaml");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "vm",
                "server",
                "vm restart web",
                "vm show",
                "vm create",
                "vm list extra",
                "vm start web --wait --timeout 0",
                "vm start web --wait --timeout -5",
                "server maintenance alpha --timeout soon",
                "vm list --colour",
                "events --from many",
                "vm list --api nonsense",
                "vm list --api http://127.0.0.1:1 --lab x",
                "vm list --lab ../etc"
            })
    void usageErrorExitsWith2(String args) {
        assertThat(belay(args)).isEqualTo(2);
        assertThat(out()).isEmpty();
        assertThat(err()).isNotBlank();
    }

    @Test
    void reportsUnreachableNodeWithHint() throws IOException {
        var closedUrl = "http://127.0.0.1:" + closedPort();

        assertThat(belay("vm list --api " + closedUrl)).isEqualTo(1);
        assertThat(err()).contains("Tried: " + closedUrl, "refused", "--api", "BELAY_API", "--lab");
    }

    /** A lab is a local test cluster. Its {@code lab.json} lists the API address of each node. */
    @Test
    void triesLabNodesInOrder() throws IOException {
        Files.createDirectories(directory.resolve("small"));
        var lab =
                Map.of(
                        "nodes",
                        java.util.List.of(
                                Map.of("name", "a", "api", "http://127.0.0.1:" + closedPort()),
                                Map.of("name", "b", "api", node.uri().toString())));
        Files.writeString(
                directory.resolve("small/lab.json"), Mappers.PLAIN.writeValueAsString(lab));

        assertThat(belay("server --lab small list")).isZero();
        assertThat(belay("vm list --lab small")).isZero();
        assertThat(out()).contains("belay vm --lab small create -f <file>");
        assertThat(belay("vm create --lab small -f " + specFile)).isZero();
        assertThat(belay("vm list --name small")).as("--name also selects a lab").isZero();
        belay("vm stop web --lab small --kill --wait");
        assertThat(belay("vm show web --lab small --json")).isZero();
        assertThat(out()).contains("belay vm --lab small start web\"");
        assertThat(belay("vm list --lab none")).isEqualTo(1);
        assertThat(err()).contains("There is no lab 'none'");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "vm show web",
                "vm show web --json",
                "vm failovers web",
                "vm list",
                "server list",
                "server show alpha"
            })
    void marksStaleResponseAsNotCurrent(String args) {
        belay("vm create -f " + specFile);
        assertThat(belay(args)).isZero();
        var currentOutput = out();
        assertThat(err()).isEmpty();
        node.cluster.isPartitioned = true;

        assertThat(belay(args)).isZero();
        assertThat(err()).startsWith("NOT CURRENT: ").contains("last known", "belay server list");
        assertThat(out())
                .isEqualTo(
                        currentOutput
                                .replaceFirst("current  ( *)yes", "current  $1no")
                                .replace("\"current\":true", "\"current\":false"));
    }

    @Test
    void triesAnotherNodeWhenResponseIsStale() throws IOException {
        try (var isolatedNode = new TestNode()) {
            isolatedNode.cluster.isPartitioned = true;
            assertThat(belay("vm create -f " + specFile + " --api " + isolatedNode.uri())).isZero();
            belay("vm create -f " + specFile);
            belay("vm stop web");
            Files.createDirectories(directory.resolve("cut"));
            var nodes =
                    Stream.of(isolatedNode.uri(), node.uri())
                            .map(uri -> Map.of("api", uri.toString()))
                            .toList();
            Files.writeString(
                    directory.resolve("cut/lab.json"),
                    Mappers.PLAIN.writeValueAsString(Map.of("nodes", nodes)));

            assertThat(belay("vm show web --lab cut --json")).isZero();
            assertThat(out()).contains("\"state\":\"Stopped\"");
            assertThat(err()).isEmpty();
            node.cluster.isUnresponsive = true;
            assertThat(belay("vm show web --lab cut --json")).isZero();
            assertThat(out()).contains("\"state\":\"Running\"");
            assertThat(err()).startsWith("NOT CURRENT: ");
        }
    }

    @Test
    void waitOptionIgnoresStaleResponse() {
        node.cluster.isPartitioned = true;

        assertThat(belay("vm create --wait --timeout 1 -f " + specFile)).isEqualTo(1);
        assertThat(err()).contains("Running: (not current) Running on server alpha");
    }

    @Test
    void disarmsAndArmsAutomaticFailover() {
        assertThat(execute(out, "disarm", "--for", "30m", "--reason", "new switch")).isZero();
        assertThat(out())
                .startsWith("DISARMED until 2026-11-01T12:30:00Z by ")
                .contains("new switch");
        assertThat(belay("server list")).isZero();
        assertThat(out()).startsWith("DISARMED until").contains("NAME ");
        assertThat(belay("arm")).isZero();
        assertThat(out()).startsWith("Armed");
        assertThat(belay("server list")).isZero();
        assertThat(out()).startsWith("NAME ");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "disarm --reason x",
                "disarm --for 30m",
                "disarm --for soon --reason x",
                "server confirm-off alpha"
            })
    void missingOrInvalidOptionIsUsageError(String args) {
        node.cluster.isAlphaReachable = false;

        assertThat(belay(args)).isEqualTo(2);
        assertThat(belay("server list")).isZero();
        assertThat(out()).startsWith("NAME ");
    }

    @Test
    void rejectsDisarmDurationAboveOneDay() {
        assertThat(belay("disarm --for 25h --reason x")).isEqualTo(1);
        assertThat(err()).contains("from 1 to 86400");
    }

    @Test
    void releasesServerFromQuarantineAndConfirmsPowerOff() {
        node.cluster.quarantineAlpha();
        assertThat(belay("server release alpha")).isZero();
        assertThat(out()).startsWith("alpha: ").doesNotContain("quarantined");

        assertThat(belay("server confirm-off alpha --yes-i-checked")).isEqualTo(1);
        assertThat(err()).contains("'alpha' is responding");
        node.cluster.isAlphaReachable = false;
        assertThat(belay("server confirm-off alpha --yes-i-checked")).isZero();
        assertThat(out()).contains("as soon as fencing is complete", "second confirmation");
    }

    @Test
    void evacuatesAndReactivatesServer() {
        node.cluster.clearAlphaReservations();
        assertThat(belay("server maintenance alpha")).isZero();
        assertThat(out()).contains("Evacuation is complete", "belay server activate alpha");
        assertThat(belay("server activate alpha")).isZero();
        assertThat(out()).doesNotContain("maintenance");
    }

    @Test
    void reportsVmsThatCannotBeEvacuated() {
        node.cluster.downgradeBetaQemu();
        belay("vm create -f " + specFile);
        assertThat(belay("server maintenance alpha --timeout 20")).isEqualTo(1);
        assertThat(err())
                .contains(
                        "'alpha' could not be fully evacuated: web: ",
                        "belay server activate alpha");
        assertThat(belay("server maintenance alpha --no-wait --restart-vms")).isZero();
        assertThat(out()).contains("alpha: ", "in maintenance");
    }

    /** A node's view of the cluster may briefly lag behind an accepted request. */
    @Test
    void maintenanceCommandToleratesStaleReads() {
        node.cluster.clearAlphaReservations();
        node.cluster.downgradeBetaQemu();
        belay("vm create -f " + specFile);
        node.cluster.serveStaleReads(3);
        assertThat(belay("server maintenance alpha --timeout 20")).isEqualTo(1);
        assertThat(err()).contains("--restart-vms");

        node.cluster.serveStaleReads(3);
        assertThat(belay("server maintenance alpha --restart-vms --timeout 20")).isZero();
        assertThat(err()).doesNotContain("--restart-vms");
        assertThat(out()).contains("Evacuation is complete");
    }

    @Test
    void readmitsNodeThatLostData() {
        assertThat(belay("server readmit beta")).isZero();
        assertThat(out()).startsWith("beta: absent").contains("start the node");

        assertThat(belay("server readmit gamma"))
                .as("the command also applies to a witness")
                .isEqualTo(1);
        assertThat(err()).contains("gamma has not lost its data");
        assertThat(belay("server readmit delta")).isEqualTo(1);
        assertThat(err()).contains("no server or witness named 'delta'");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "vm ps | Did you mean: belay vm list",
                "vm destroy web | Did you mean: belay vm stop <name> --kill",
                "vm undefine web | Did you mean: belay vm delete <name>",
                "vm reset web | belay vm reboot <name> --kill",
                "vm relocate web | belay vm move <name> <server>",
                "vm evacuate web | belay server maintenance <server>",
                "vm apply web.yaml | belay apply -f",
                "vm strat web | Did you mean: belay vm start",
                "vm frobnicate | Available commands: ",
                "server drain alpha | Did you mean: belay server maintenance <name>",
                "vm list --jsno | Did you mean: --json",
                "vm create | Missing required",
                "vm show | See: belay vm show --help"
            })
    void usageErrorSuggestsCorrectionInTwoLines(String args, String expectedHint) {
        assertThat(belay(args)).isEqualTo(2);
        assertThat(err()).startsWith("belay: ").contains(expectedHint);
        assertThat(err().lines()).hasSize(2);
    }

    @Test
    void acceptsSpecFileAsPositionalArgument() {
        assertThat(belay("vm create --no-start " + specFile)).isZero();
        assertThat(out()).startsWith("web: Stopped");
        assertThat(belay("vm create " + specFile + " -f " + specFile)).isEqualTo(2);
    }

    @Test
    void logsShowLatestConsoleOutput() {
        belay("vm create -f " + specFile);
        assertThat(belay("vm logs web")).isZero();
        assertThat(out()).isEmpty();
        assertThat(err()).contains("console=ttyS0");

        node.cluster.consoleOutput = Optional.of("booting\r\n\u001b[31mKernel panic\u001b[0m\r\n");
        assertThat(belay("vm logs web")).isZero();
        assertThat(out()).isEqualTo("booting\nKernel panic\n");
        assertThat(belay("vm console web -n 1")).isZero();
        assertThat(out()).isEqualTo("Kernel panic\n");
        assertThat(belay("vm logs web --json")).isZero();
        assertThat(out())
                .startsWith("{\"name\":\"web\",\"server\":\"alpha\",\"text\":\"booting\\n");
        assertThat(belay("vm logs none")).isEqualTo(1);
        assertThat(err()).contains("There is no VM named 'none'");
        assertThat(belay("vm logs web --lines 0")).isEqualTo(1);
    }

    @Test
    void omitsConsoleHintWhenSerialConsoleIsConfigured() throws IOException {
        var consoleSpec =
                Files.writeString(
                        directory.resolve("console.yaml"),
                        "name: db\nmemoryMiB: 64\nkernel: /k\ninitrd: /i\ncommandLine: console=ttyS0\n");
        belay("vm create -f " + consoleSpec);

        assertThat(belay("vm logs db")).isZero();
        assertThat(err()).contains("no serial console output yet").doesNotContain("console=");
    }

    @Test
    void vmShowExplainsDefaultsOfUnsetFields() throws IOException {
        var yaml =
                Files.writeString(
                        directory.resolve("db.yaml"),
                        "name: db\nmemoryMiB: 64\ndisks: [{name: root, kind: shared, path: /d.raw}]\n");
        belay("vm create -f " + yaml);

        assertThat(belay("vm show db")).isZero();
        assertThat(out()).contains("any server", "sizeMiB=same as file");
    }

    @Test
    void managesImages() {
        assertThat(belay("image list")).isZero();
        assertThat(out()).contains("belay image add");

        assertThat(belay("image add /srv/Debian+13.VMDK")).isZero();
        assertThat(out()).startsWith("Debian-13 ").contains("imported", "server alpha");
        assertThat(belay("image add /srv/debian.iso --as drivers.iso --json")).isZero();
        assertThat(out()).startsWith("{\"done\":true");
        assertThat(belay("image add /srv/notes.txt")).isEqualTo(1);
        assertThat(err()).contains("The file /srv/notes.txt is not an image");

        assertThat(belay("image list")).isZero();
        assertThat(out())
                .contains("Debian-13    no   64", "drivers.iso  yes  64")
                .contains("beta does not have Debian-13", "not transferred");
        assertThat(belay("image remove Debian-13")).isZero();
        assertThat(belay("image remove Debian-13")).isEqualTo(1);
        assertThat(err()).contains("'Debian-13' not found");
    }

    @Test
    void everyCommandHasHelp() {
        // The login command is skipped, because it takes the node's address as an argument instead
        // of --api.
        var commands =
                CliCommands.candidates().stream()
                        .filter(command -> !(command instanceof LoginCommand))
                        .map(command -> CliCommands.forArguments(command))
                        .toList();
        assertThat(
                        commands.stream()
                                .flatMap(command -> leafUsageMessages(command).stream())
                                .toList())
                .hasSizeGreaterThan(20)
                .allSatisfy(help ->
                        assertThat(help).contains("--api", "--token-file", "--ca-file", "--json"));
    }

    private static List<String> leafUsageMessages(Object command) {
        var commandLine =
                command instanceof CommandLine existing ? existing : new CommandLine(command);
        return commandLine.getSubcommands().isEmpty()
                ? List.of(commandLine.getUsageMessage())
                : commandLine.getSubcommands().values().stream()
                        .flatMap(subcommand -> leafUsageMessages(subcommand).stream())
                        .toList();
    }

    private int belay(String args) {
        out.getBuffer().setLength(0);
        err.getBuffer().setLength(0);
        return run(out, args);
    }

    private int run(StringWriter output, String args) {
        return execute(output, CliCommands.expandAliases(args.split(" ")));
    }

    private int execute(StringWriter output, String... args) {
        var environment =
                Map.of("BELAY_API", node.uri().toString(), "BELAY_LAB_HOME", directory.toString());
        return TestCli.parser(environment, args)
                .setOut(new PrintWriter(output))
                .setErr(new PrintWriter(err))
                .execute(args);
    }

    private String out() {
        return out.toString();
    }

    private String err() {
        return err.toString();
    }

    private String fetchBody(String path) throws Exception {
        try (var client = HttpClient.newHttpClient()) {
            var uri = URI.create(node.uri() + "/api/v1/" + path);
            return client.send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofString()).body();
        }
    }

    /** Returns a port that is bound but not listening. */
    private int closedPort() throws IOException {
        closedPortReservation.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        return closedPortReservation.getLocalPort();
    }

    @Test
    void screenshotReportsUnwritableFile() {
        node.cluster.streamOutput = Optional.of("screenshot");
        belay("vm create -f " + specFile);
        var file = directory.resolve("missing/web.png");

        assertThat(belay("vm screenshot web " + file)).isEqualTo(1);
        assertThat(err()).contains("Cannot write " + file);
    }

    @Test
    void unsupportedCommandSuggestsAlternative() {
        assertThat(belay("vm ssh web")).isEqualTo(2);
        assertThat(err()).contains("belay vm terminal");
    }

    @Test
    void terminalOmitsDetachHintWhenVmIsUnknown() {
        assertThat(belay("vm terminal unknown")).isEqualTo(1);
        assertThat(err()).isNotBlank().doesNotContain("Ctrl-]");
    }

    @Test
    void rejectsDiskSizeWithoutUnit() {
        assertThat(belay("vm create db --memory 64M --disk 32 --no-start")).isEqualTo(1);
        assertThat(err()).contains("--disk 32G");
        assertThat(belay("vm create db --memory 64M --disk 32G --no-start --json")).isZero();
        assertThat(out()).contains("\"sizeMiB\":32768");
    }

    @Test
    void createsVmFromFlagsAndAcceptsCommandAliases() {
        assertThat(belay("vm create db --memory 64M --cpus 2 --network br0:20 --no-start"))
                .as(this::err)
                .isZero();
        assertThat(belay("vm create app --memory 64M --no-start")).isZero();
        assertThat(belay("vm edit app --after db --tags a,b --description <b>x --apart web"))
                .as(this::err)
                .isZero();

        assertThat(belay("vm edit db --after app")).isEqualTo(1);
        assertThat(err()).contains("'db' after VM 'app' after VM 'db'");
        assertThat(belay("vm ls -o json")).isZero();
        assertThat(out())
                .contains(
                        "\"vlan\":20",
                        "\"sizeMiB\":20480",
                        "\"tags\":[\"a\",\"b\"]",
                        "<b>x",
                        "\"apart\":\"web\"");
        assertThat(belay("alert ls")).as(this::err).isZero();
        assertThat(belay("alert rm ops")).isEqualTo(1);
        assertThat(err()).contains("no such alert channel");
        assertThat(belay("provider ls")).as(this::err).isZero();
        assertThat(belay("provider rm sso")).isEqualTo(1);
        assertThat(err()).contains("no login provider 'sso'");
        assertThat(belay("node list")).isZero();
        assertThat(out()).contains("alpha");
        assertThat(belay("vm revert db one")).isEqualTo(1);
        assertThat(err()).contains("--yes");
        assertThat(belay("vm rm db")).isZero();
    }
}
