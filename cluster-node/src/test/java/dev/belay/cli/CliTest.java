package dev.belay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.backup.TestBackups;
import dev.belay.cli.access.LoginCommand;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.TestNode;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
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
import picocli.CommandLine.Command;

@Timeout(300)
class CliTest {
    private final TestNode node = new TestNode();
    private final Socket closed = new Socket();
    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    @TempDir Path folder;
    private String spec = "";

    @Command(name = "belay", mixinStandardHelpOptions = true, scope = CommandLine.ScopeType.INHERIT)
    private static final class Root {}

    @BeforeEach
    void writeSpec() throws IOException {
        spec = Files.writeString(folder.resolve("web.json"), TestNode.spec("web")).toString();
    }

    @AfterEach
    void close() throws IOException {
        node.close();
        closed.close();
    }

    @Test
    void aVmIsCreatedAndShown() {
        assertThat(belay("vm create -f " + spec)).isZero();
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
    void yamlFilesAreTakenToo() throws IOException {
        var yaml =
                Files.writeString(
                        folder.resolve("db.yaml"),
                        "name: db\nmemoryMiB: 64\nkernel: /k\ninitrd: /i\n");

        assertThat(belay("vm create --no-start --wait -f " + yaml)).isZero();
        assertThat(out()).startsWith("db: Stopped");
    }

    @Test
    void aFileMayHaveSeveralVms() throws IOException {
        var vm = "name: %s\nmemoryMiB: 64\nkernel: /k\ninitrd: /i\n";
        var both =
                Files.writeString(
                        folder.resolve("Büro.yaml"),
                        vm.formatted("db") + "---\n" + vm.formatted("shop"));

        assertThat(belay("vm create --wait -f " + both)).isZero();
        assertThat(out()).contains("db: Running", "shop: Running");
        assertThat(belay("vm create -f " + both)).isEqualTo(1);
        assertThat(err()).contains("VM 'db'", "exists", "same specification");
        assertThat(belay("vm create --if-missing --json -f " + both)).isZero();
        assertThat(out()).startsWith("[{\"name\":\"db\"");
    }

    @Test
    void aScriptMayCreateAVmAgain() throws IOException {
        assertThat(belay("vm create --if-missing -f " + spec)).isZero();
        assertThat(belay("vm create --if-missing --wait -f " + spec)).isZero();
        assertThat(out()).startsWith("web: Running");

        Files.writeString(Path.of(spec), TestNode.spec("web").replace("128", "256"));
        assertThat(belay("vm create --if-missing -f " + spec)).isEqualTo(1);
        assertThat(err()).contains("memoryMiB is 128", "256");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"vms", "vms/web", "vms/web/failovers", "servers", "servers/alpha", "events"})
    void jsonIsTheApisOwn(String path) throws Exception {
        belay("vm create -f " + spec);
        var words =
                switch (path) {
                    case "vms" -> "vm list";
                    case "vms/web" -> "vm show web";
                    case "vms/web/failovers" -> "vm failovers web";
                    case "servers" -> "server list";
                    case "servers/alpha" -> "server show alpha";
                    default -> "events";
                };

        assertThat(belay(words + " --json")).isZero();
        assertThat(out()).isEqualTo(raw(path) + System.lineSeparator());
    }

    @Test
    void whetherSomebodyHasToActIsSaidAndToldByTheExitCode() {
        belay("vm create -f " + spec);

        assertThat(belay("status")).as("a server never joined").isEqualTo(1);
        assertThat(out())
                .startsWith("All VMs are running and protected")
                .contains("1 problem", "1 VM")
                .contains("Server beta", "never joined", "What to do: Start Belay");
        assertThat(belay("status --json")).isEqualTo(1);
        assertThat(out()).contains("\"act\":true");
    }

    @Test
    void whatWouldHappenIsSaid() {
        belay("vm create -f " + spec);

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
    void aDrillEndsWithForecastAndMeasurement() {
        belay("vm create -f " + spec);

        assertThat(belay("drill alpha")).isZero();
        assertThat(out())
                .containsPattern("^VM +PREDICTED +MEASURED")
                .contains("web  restarts on beta  restarts on beta after")
                .contains("went as predicted");
        assertThat(err()).contains("alpha is isolated");
    }

    @Test
    void aBackupThatIsCutOffOrOfANewerVersionIsRefusedWithTheRemedy() throws IOException {
        var file = folder.resolve("vm.json");
        var whole = TestNode.spec("web");
        for (var damaged : List.of("", whole.substring(0, 30))) {
            Files.writeString(file, damaged);
            assertThat(belay("vm restore " + folder)).isEqualTo(1);
            assertThat(err()).contains("The backup is damaged");
        }
        for (var newer : List.of("{\"gpu\": true,", "{\"firmware\": \"coreboot\",")) {
            Files.writeString(file, newer + whole.substring(1));
            assertThat(belay("vm restore " + folder)).isEqualTo(1);
            assertThat(err()).contains("newer version", "update Belay");
        }
        Files.writeString(file, whole);
        assertThat(belay("vm restore " + folder)).isZero();
    }

    @Test
    void aMediumThatIsGoneKeepsNoBackupFromBeingRestored() throws IOException {
        Files.writeString(
                folder.resolve("vm.json"),
                "{\"cdroms\": [{\"name\": \"cd\", \"image\": \"drivers\"}],"
                        + TestNode.spec("web").substring(1));

        assertThat(belay("vm restore " + folder)).isZero();
        assertThat(err()).contains("WARNING", "empty CD drives", "drivers");
    }

    @Test
    void aDamagedBackupReplacesNothingAndTheLastGoodOneIsNamed() throws IOException {
        var backups = new TestBackups(folder);
        for (var name : List.of("old", "good", "bad")) {
            backups.save(name, TestBackups.history("a", "1", "daily"), 0);
        }
        backups.save("foreign", TestBackups.history("b", "2", "daily"), 0);
        Files.write(folder.resolve("bad/root.qcow2"), new byte[512]);
        belay("vm create -f " + spec);

        assertThat(belay("vm restore %s/bad --replace".formatted(folder))).isEqualTo(1);
        assertThat(err()).contains("root.qcow2 does not match", folder + "/good");
        assertThat(belay("vm restore %s/good".formatted(folder))).isEqualTo(1);
        assertThat(err()).contains("exists", "--replace");
        assertThat(belay("vm backup verify " + folder)).isEqualTo(1);
        assertThat(out()).contains("bad: damaged", "good: intact");
        assertThat(belay("vm backup verify %s/good".formatted(folder))).isZero();
        Files.delete(folder.resolve("old/backup.json"));
        assertThat(belay("vm backup verify %s/old".formatted(folder))).isEqualTo(3);
        assertThat(belay("vm restore %s/good --replace --json".formatted(folder))).isZero();
        assertThat(out()).contains("/good/root.qcow2");
    }

    @Test
    void verifyReportsABackupThatLostAllItsFiles() throws IOException {
        new TestBackups(folder).save("good", TestBackups.history("a", "1", "daily"), 0);
        Files.createDirectory(folder.resolve("notes"));
        Files.copy(folder.resolve("good/vm.json"), folder.resolve("vm.json"));
        assertThat(belay("vm backup verify " + folder)).isZero();

        Files.createDirectory(folder.resolve("web-20261223-031500"));
        assertThat(belay("vm backup verify " + folder)).isEqualTo(1);
        assertThat(out()).contains("web-20261223-031500: damaged");
        assertThat(belay("vm restore %s/web-20261223-031500".formatted(folder))).isEqualTo(1);
        assertThat(err()).contains(folder + "/good");
    }

    @Test
    void aVmIsNotReplacedByAnotherClustersDataOrAnEmptyDisk() throws IOException {
        var backups = new TestBackups(folder);
        backups.save("ours", TestBackups.history("a", "1", "daily"), 0);
        backups.save("foreign", TestBackups.history("b", "2", "daily"), 0);
        var edited =
                Files.writeString(
                        folder.resolve("edited.json"),
"""
{"name": "web", "memoryMiB": 64, "disks": [{"name": "root", "kind": "MIRRORED", "sizeMiB": 64}]}
""");
        belay("vm create -f " + spec);

        assertThat(belay("vm restore --replace %s/foreign".formatted(folder))).isEqualTo(1);
        assertThat(err()).contains("another cluster", "vm delete web");
        assertThat(belay("vm restore --replace %s/ours -f %s".formatted(folder, edited)))
                .isEqualTo(1);
        assertThat(err()).contains("root.qcow2", "Nothing was changed");
    }

    @Test
    void aBackupThatCannotBeRestoredHereReplacesNothing() throws IOException {
        Files.writeString(
                folder.resolve("vm.json"),
                """
                {"name": "web", "memoryMiB": 64, "disks": [{"name": "os", "kind": "EPHEMERAL", "path": "debian"}]}
                """);
        belay("vm create -f " + spec);

        assertThat(belay("vm restore --replace " + folder)).isEqualTo(1);
        assertThat(err()).contains("--as debian", "vm.json");
        assertThat(belay("vm show web")).isZero();
    }

    @Test
    void noBackupsArePlannedThatCanNeverBeMade() {
        belay("vm create -f " + spec);

        assertThat(belay("vm backup web --to /backup --every day")).isEqualTo(1);
        assertThat(err()).contains("no mirrored disk");
    }

    @Test
    void monthlyDrillsArePlannedAndEnded() {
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
    void dailyBackupsArePlannedShownAndEnded() throws IOException {
        assertThat(belay("vm backup web --to /backup --every day")).isEqualTo(1);
        var mirrored =
                Files.writeString(
                        folder.resolve("mirrored.yaml"),
                        "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 64}]}");
        assertThat(belay("vm create -f " + mirrored)).isZero();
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
    void aVmIsStoppedStartedAndDeleted() {
        belay("vm create -f " + spec);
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
    void allVmsAreStoppedAndStartedAtOnce() throws IOException {
        var other = Files.writeString(folder.resolve("mail.json"), TestNode.spec("mail"));
        belay("vm create -f " + spec);
        belay("vm create -f " + other);

        assertThat(belay("vm stop --all --kill --wait")).isZero();
        assertThat(out()).contains("web: Stopped", "mail: Stopped");
        assertThat(belay("vm start --all --wait")).isZero();
        assertThat(out()).contains("web: Running", "mail: Running");
        assertThat(belay("vm stop web --all")).isEqualTo(1);
    }

    @Test
    void aVmIsChanged() throws IOException {
        belay("vm create --no-start -f " + spec);
        assertThat(belay("vm change web --memory 256 --cpus 2 --json")).isZero();
        assertThat(out()).contains("\"memoryMiB\":256", "\"cpus\":2");
        var file = Files.writeString(folder.resolve("new.json"), TestNode.spec("web"));
        assertThat(belay("vm change --json -f " + file)).isZero();
        assertThat(out()).contains("\"memoryMiB\":128", "\"cpus\":1");
        assertThat(belay("vm change web")).isEqualTo(2);
        assertThat(err()).contains("--memory 4096");
    }

    @Test
    void oldDisksAreListedAndGoneOnWith() {
        assertThat(belay("vm disks")).isZero();
        assertThat(out()).contains("No matching disk files");
        assertThat(err()).contains("Server beta is not responding");
        assertThat(belay("vm disks --remove")).isZero();
        assertThat(out()).contains("Nothing to remove");
        assertThat(belay("vm disks web --remove")).isZero();
        assertThat(out()).contains("Nothing to remove");
        assertThat(belay("vm create --with-old-disks -f " + spec)).isEqualTo(1);
        assertThat(err()).contains("No orphaned disks", "'web'");
        assertThat(belay("vm create --with-old-disks " + spec)).isEqualTo(2);
        assertThat(err()).contains("-f before");
    }

    @Test
    void theListTellsOfAGuestThatRunsAndIsNotWell() {
        belay("vm create -f " + spec);
        var web = new VmName("web");
        var right = ((VmState.Running) node.admin.vms().getFirst()).right();
        node.admin.tell(
                web, new VmInput.TroubleSeen(right, Optional.of("its guest's kernel panics")));

        assertThat(belay("vm list")).isZero();
        assertThat(out()).contains("web: its guest's kernel panics");
    }

    @Test
    void theListTellsWhoseTurnItIsToStart() {
        node.admin.serversObey = false;
        belay("vm create -f " + spec);
        var web = new VmName("web");
        node.admin.outlook = new Outlook(Map.of(web, 3), Map.of());
        assertThat(belay("vm list")).isZero();
        assertThat(out()).doesNotContain("no. 3");
        node.admin.tell(
                web,
                new VmInput.Reserved(new ServerName("alpha"), new Incarnation(1), new Epoch(1)));

        assertThat(belay("vm list")).isZero();
        assertThat(out()).contains("Starting, no. 3");
    }

    /** Whoever backs one up must not get another VM's. */
    @Test
    void disksOfOneVmAreItsOwnInJsonToo() {
        for (var vm : List.of("web", "mail")) {
            node.admin.files.add(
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
    void aVmIsRaisedSwitchedOverAndLowered() {
        belay("vm create -f " + spec);

        assertThat(belay("vm protect web --level system --wait")).isZero();
        assertThat(out()).startsWith("web: Lockstep");
        assertThat(belay("vm switchover web")).isZero();
        node.admin.tell(new VmName("web"), new VmInput.BackOffOver(new Epoch(2)));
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

    /** Waiting for it to run would be in vain. */
    @Test
    void aLevelOfAStoppedVmIsNotWaitedFor() {
        belay("vm create --no-start -f " + spec);

        assertThat(belay("vm protect web --level system --wait")).isZero();
        assertThat(out()).startsWith("web: Stopped");
        assertThat(belay("vm protect web --level restart --wait")).isZero();
        assertThat(out()).startsWith("web: Stopped");
    }

    @Test
    void whatIsWaitedForInVainIsCalledByItsName() {
        belay("vm create -f " + spec);
        node.admin.serversObey = false;

        assertThat(belay("vm protect web --level system --wait --timeout 1")).isEqualTo(1);
        assertThat(err()).contains("'web'", "Lockstep within 1 s", "is Running");
    }

    @Test
    void aSwitchoverThatIsWaitedForEndsWhereTheVmRuns() {
        belay("vm create -f " + spec);
        belay("vm protect web --level system --wait");

        assertThat(belay("vm switchover web --wait")).isZero();
        assertThat(out()).startsWith("web: Running").contains("server beta without a secondary");
    }

    @Test
    void waitingTellsProgressAndEndsInTime() {
        node.admin.serversObey = false;

        assertThat(belay("vm create --wait --timeout 1 -f " + spec)).isEqualTo(1);
        assertThat(out()).isEmpty();
        assertThat(err())
                .contains(
                        "Starting: Reserving memory on server alpha",
                        "Running within 1 s",
                        "belay vm show web");
    }

    @Test
    void aFailoverIsToldAsATimeline() {
        belay("vm create -f " + spec);
        node.admin.loseAlpha(new VmName("web"));

        assertThat(belay("vm failovers web")).isZero();
        assertThat(out())
                .contains("Failover 1: stays on alpha, ", "s in total")
                .contains("start  2026-11-01T12:00:00Z")
                .containsPattern("\\+0\\.000 s  beta +no heartbeat from alpha")
                .contains("(took 0.042 s)");
    }

    @Test
    void serversAreListed() {
        assertThat(belay("server list")).isZero();
        assertThat(out())
                .contains("INCARNATION  MEMORY MiB  RESERVED MiB  QEMU ")
                .contains("alpha  server   up", "gamma  witness  up", "absent");
        assertThat(belay("server show delta")).isEqualTo(1);
        assertThat(err()).contains("alpha, beta, gamma");
    }

    @Test
    void whatWillHarmAVmIsToldWhenItIsCreated() {
        node.admin.warnings = List.of("Its bridge 'br0' has STP on");

        assertThat(belay("vm create --wait -f " + spec)).isZero();

        assertThat(err()).startsWith("WARNING: alpha, beta: Its bridge 'br0' has STP on.");
        assertThat(out()).startsWith("web: ");
    }

    @Test
    void clocksThatDifferAreToldOf() {
        node.admin.witnessAhead = Optional.of(Duration.ofMillis(-90_400));

        assertThat(belay("server list")).isZero();
        assertThat(out()).startsWith("CLOCKS DIFFER: ").contains("gamma is 90 s behind", "NAME ");
        assertThat(belay("server show gamma")).isZero();
        assertThat(out()).contains("-90");
    }

    @Test
    void whoseApiIsOpenToAllIsToldOf() {
        node.admin.witnessOpen = Optional.of(true);

        assertThat(belay("server list")).isZero();
        assertThat(out())
                .startsWith("NO AUTHENTICATION: ")
                .contains("API on gamma", "belay.http.token-file", "NAME ");
    }

    @Test
    void aSickServerIsToldOf() {
        node.admin.sickenAlpha();

        assertThat(belay("server list")).isZero();
        assertThat(out()).containsPattern("alpha +server +up +FAILED");
        assertThat(belay("server show alpha")).isZero();
        assertThat(out()).contains("UPLINK br0=FAILED: eth0 has no carrier");
    }

    @Test
    void eventsAreListedFromAnyPlace() {
        belay("vm create -f " + spec);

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
    void followingGoesOn() {
        var follower = new StringWriter();
        var thread = Thread.ofVirtual().start(() -> run(follower, "events --follow --json"));
        belay("vm create -f " + spec);

        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> follower.toString().contains("VmStarted"));
        assertThat(follower.toString().lines().findFirst().orElse("")).startsWith("{\"offset\":1,");
        thread.interrupt();
    }

    @Test
    void whatTheApiRefusesIsToldWithWhatToDo() throws IOException {
        var bad =
                Files.writeString(
                        folder.resolve("bad.yaml"), "name: Web\nmemoryMiB: -5\nimage: x\n");

        assertThat(belay("vm create -f " + bad)).isEqualTo(1);
        assertThat(out()).isEmpty();
        assertThat(err())
                .startsWith("belay: name: ")
                .contains("memoryMiB: ", "image: unknown field", "Correct these fields");
        assertThat(belay("vm create -f " + folder.resolve("none.yaml"))).isEqualTo(1);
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
    void wrongUsageEndsWith2(String words) {
        assertThat(belay(words)).isEqualTo(2);
        assertThat(out()).isEmpty();
        assertThat(err()).isNotBlank();
    }

    @Test
    void anUnreachableNodeIsToldWithWhatToDo() throws IOException {
        var closed = "http://127.0.0.1:" + closedPort();

        assertThat(belay("vm list --api " + closed)).isEqualTo(1);
        assertThat(err()).contains("Tried: " + closed, "refused", "--api", "BELAY_API", "--lab");
    }

    @Test
    void aLabsNodesAreTriedInTurn() throws IOException {
        Files.createDirectories(folder.resolve("small"));
        var lab =
                Map.of(
                        "nodes",
                        java.util.List.of(
                                Map.of("name", "a", "api", "http://127.0.0.1:" + closedPort()),
                                Map.of("name", "b", "api", node.uri().toString())));
        Files.writeString(
                folder.resolve("small/lab.json"), new ObjectMapper().writeValueAsString(lab));

        assertThat(belay("server --lab small list")).isZero();
        assertThat(belay("vm list --lab small")).isZero();
        assertThat(out()).contains("belay vm --lab small create -f <file>");
        assertThat(belay("vm create --lab small -f " + spec)).isZero();
        assertThat(belay("vm list --name small")).as("as of a lab").isZero();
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
    void whatANodeOnlyLastKnewIsCalledSo(String words) {
        belay("vm create -f " + spec);
        assertThat(belay(words)).isZero();
        var current = out();
        assertThat(err()).isEmpty();
        node.admin.cutOff = true;

        assertThat(belay(words)).isZero();
        assertThat(err()).startsWith("NOT CURRENT: ").contains("last known", "belay server list");
        assertThat(out())
                .isEqualTo(
                        current.replaceFirst("current  ( *)yes", "current  $1no")
                                .replace("\"current\":true", "\"current\":false"));
    }

    @Test
    void anotherNodeIsAskedWhatOneOnlyLastKnew() throws IOException {
        try (var cutOff = new TestNode()) {
            cutOff.admin.cutOff = true;
            assertThat(belay("vm create -f " + spec + " --api " + cutOff.uri())).isZero();
            belay("vm create -f " + spec);
            belay("vm stop web");
            Files.createDirectories(folder.resolve("cut"));
            var nodes =
                    Stream.of(cutOff.uri(), node.uri())
                            .map(uri -> Map.of("api", uri.toString()))
                            .toList();
            Files.writeString(
                    folder.resolve("cut/lab.json"),
                    new ObjectMapper().writeValueAsString(Map.of("nodes", nodes)));

            assertThat(belay("vm show web --lab cut --json")).isZero();
            assertThat(out()).contains("\"state\":\"Stopped\"");
            assertThat(err()).isEmpty();
            node.admin.silent = true;
            assertThat(belay("vm show web --lab cut --json")).isZero();
            assertThat(out()).contains("\"state\":\"Running\"");
            assertThat(err()).startsWith("NOT CURRENT: ");
        }
    }

    @Test
    void whatANodeOnlyLastKnewIsNotWaitedFor() {
        node.admin.cutOff = true;

        assertThat(belay("vm create --wait --timeout 1 -f " + spec)).isEqualTo(1);
        assertThat(err()).contains("Running: (not current) Running on server alpha");
    }

    @Test
    void theClusterIsDisarmedAndArmed() {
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
    void whatIsNotSaidInFullIsWrongUsage(String words) {
        node.admin.alphaAnswers = false;

        assertThat(belay(words)).isEqualTo(2);
        assertThat(belay("server list")).isZero();
        assertThat(out()).startsWith("NAME ");
    }

    @Test
    void aTimeThatIsTooLongIsRefused() {
        assertThat(belay("disarm --for 25h --reason x")).isEqualTo(1);
        assertThat(err()).contains("from 1 to 86400");
    }

    @Test
    void aServerIsReleasedAndConfirmedToBeOff() {
        node.admin.quarantineAlpha();
        assertThat(belay("server release alpha")).isZero();
        assertThat(out()).startsWith("alpha: ").doesNotContain("quarantined");

        assertThat(belay("server confirm-off alpha --yes-i-checked")).isEqualTo(1);
        assertThat(err()).contains("'alpha' is responding");
        node.admin.alphaAnswers = false;
        assertThat(belay("server confirm-off alpha --yes-i-checked")).isZero();
        assertThat(out()).contains("as soon as fencing is confirmed");
    }

    @Test
    void aServerIsEmptiedAndActivatedAgain() {
        node.admin.emptyAlpha();
        assertThat(belay("server maintenance alpha")).isZero();
        assertThat(out()).contains("Evacuation is complete", "belay server activate alpha");
        assertThat(belay("server activate alpha")).isZero();
        assertThat(out()).doesNotContain("maintenance");
    }

    @Test
    void whatStaysOnAServerIsTold() {
        node.admin.giveBetaAnOlderQemu();
        belay("vm create -f " + spec);
        assertThat(belay("server maintenance alpha --timeout 20")).isEqualTo(1);
        assertThat(err())
                .contains(
                        "'alpha' could not be fully evacuated: web: ",
                        "belay server activate alpha");
        assertThat(belay("server maintenance alpha --no-wait --restart-vms")).isZero();
        assertThat(out()).contains("alpha: ", "in maintenance");
    }

    /** The node that is asked learns of an order a moment after it was taken. */
    @Test
    void nothingIsConcludedBeforeTheOrderIsSeen() {
        node.admin.emptyAlpha();
        node.admin.giveBetaAnOlderQemu();
        belay("vm create -f " + spec);
        node.admin.lag(3);
        assertThat(belay("server maintenance alpha --timeout 20")).isEqualTo(1);
        assertThat(err()).contains("--restart-vms");

        node.admin.lag(3);
        assertThat(belay("server maintenance alpha --restart-vms --timeout 20")).isZero();
        assertThat(err()).doesNotContain("--restart-vms");
        assertThat(out()).contains("Evacuation is complete");
    }

    @Test
    void aNodeThatLostItsDataIsReadmitted() {
        assertThat(belay("server readmit beta")).isZero();
        assertThat(out()).startsWith("beta: absent").contains("start the node");

        assertThat(belay("server readmit gamma")).as("a witness votes, too").isEqualTo(1);
        assertThat(err()).contains("gamma lost nothing");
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
                "vm rename web shop | --with-disks-of <old>",
                "vm strat web | Did you mean: belay vm start",
                "vm frobnicate | Available commands: ",
                "server drain alpha | Did you mean: belay server maintenance <name>",
                "vm list --jsno | Did you mean: --json",
                "vm create | Missing required",
                "vm show | See: belay vm show --help"
            })
    void aWrongWordLeadsToTheRightOneInTwoLines(String words, String told) {
        assertThat(belay(words)).isEqualTo(2);
        assertThat(err()).startsWith("belay: ").contains(told);
        assertThat(err().lines()).hasSize(2);
    }

    @Test
    void aFileIsTakenWithoutAnOptionToo() {
        assertThat(belay("vm create --no-start " + spec)).isZero();
        assertThat(out()).startsWith("web: Stopped");
        assertThat(belay("vm create " + spec + " -f " + spec)).isEqualTo(2);
    }

    @Test
    void whatTheGuestWroteLastIsShown() {
        belay("vm create -f " + spec);
        assertThat(belay("vm logs web")).isZero();
        assertThat(out()).isEmpty();
        assertThat(err()).contains("console=ttyS0");

        node.admin.console = Optional.of("booting\r\n\u001b[31mKernel panic\u001b[0m\r\n");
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
    void aGuestThatIsToldToWriteIsNotAskedForThat() throws IOException {
        var told =
                Files.writeString(
                        folder.resolve("told.yaml"),
                        "name: db\nmemoryMiB: 64\nkernel: /k\ninitrd: /i\ncommandLine: console=ttyS0\n");
        belay("vm create -f " + told);

        assertThat(belay("vm logs db")).isZero();
        assertThat(err()).contains("no serial console output yet").doesNotContain("console=");
    }

    @Test
    void aVmIsShownWithoutWhatSaysNothing() throws IOException {
        var yaml =
                Files.writeString(
                        folder.resolve("db.yaml"),
                        "name: db\nmemoryMiB: 64\ndisks: [{name: root, kind: shared, path: /d.raw}]\n");
        belay("vm create -f " + yaml);

        assertThat(belay("vm show db")).isZero();
        assertThat(out()).contains("any server", "sizeMiB=same as file");
    }

    @Test
    void anImageIsAddedListedAndRemoved() {
        assertThat(belay("image list")).isZero();
        assertThat(out()).contains("belay image add");

        assertThat(belay("image add /srv/Debian+13.VMDK")).isZero();
        assertThat(out()).startsWith("Debian-13 ").contains("imported", "server alpha");
        assertThat(belay("image add /srv/debian.iso --as drivers.iso --json")).isZero();
        assertThat(out()).startsWith("{\"done\":true");
        assertThat(belay("image add /srv/notes.txt")).isEqualTo(1);
        assertThat(err()).contains("The file /srv/notes.txt is no image");

        assertThat(belay("image list")).isZero();
        assertThat(out())
                .contains("Debian-13    no      64", "drivers.iso  yes     64")
                .contains("beta does not have Debian-13", "not transferred");
        assertThat(belay("image remove Debian-13")).isZero();
        assertThat(belay("image remove Debian-13")).isEqualTo(1);
        assertThat(err()).contains("'Debian-13' not found");
    }

    @Test
    void everyCommandHasHelp() {
        // A login names its own node.
        var commands =
                CliCommands.all(_ -> Optional.empty()).stream()
                        .filter(command -> !(command instanceof LoginCommand))
                        .toList();
        assertThat(commands.stream().flatMap(command -> helped(command).stream()).toList())
                .hasSizeGreaterThan(20)
                .allSatisfy(help ->
                        assertThat(help).contains("--api", "--token-file", "--ca-file", "--json"));
    }

    /** Of a command without others below it, or of each of these. */
    private static List<String> helped(Object command) {
        var line = command instanceof CommandLine known ? known : new CommandLine(command);
        return line.getSubcommands().isEmpty()
                ? List.of(line.getUsageMessage())
                : line.getSubcommands().values().stream()
                        .flatMap(one -> helped(one).stream())
                        .toList();
    }

    private int belay(String words) {
        out.getBuffer().setLength(0);
        err.getBuffer().setLength(0);
        return run(out, words);
    }

    private int run(StringWriter to, String words) {
        return execute(to, CliCommands.usual(words.split(" ")));
    }

    private int execute(StringWriter to, String... words) {
        var variables =
                Map.of("BELAY_API", node.uri().toString(), "BELAY_LAB_HOME", folder.toString());
        var line = new CommandLine(new Root());
        CliCommands.all(name -> Optional.ofNullable(variables.get(name)))
                .forEach(line::addSubcommand);
        line.setOut(new PrintWriter(to)).setErr(new PrintWriter(err));
        return CliCommands.plainErrors(line).execute(words);
    }

    private String out() {
        return out.toString();
    }

    private String err() {
        return err.toString();
    }

    private String raw(String path) throws Exception {
        try (var client = HttpClient.newHttpClient()) {
            var uri = URI.create(node.uri() + "/api/v1/" + path);
            return client.send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofString()).body();
        }
    }

    /** Taken, and nobody listens. */
    private int closedPort() throws IOException {
        closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        return closed.getLocalPort();
    }

    @Test
    void aScreenshotThatCannotBeWrittenNamesTheFile() {
        node.admin.says = Optional.of("picture");
        belay("vm create -f " + spec);
        var file = folder.resolve("missing/web.png");

        assertThat(belay("vm screenshot web " + file)).isEqualTo(1);
        assertThat(err()).contains("Cannot write " + file);
    }

    @Test
    void aMissingFeatureIsNamedWithItsAlternative() {
        assertThat(belay("vm ssh web")).isEqualTo(2);
        assertThat(err()).contains("belay vm terminal");
    }

    @Test
    void aRefusedTerminalIsNotAnnounced() {
        assertThat(belay("vm terminal unknown")).isEqualTo(1);
        assertThat(err()).isNotBlank().doesNotContain("Ctrl-]");
    }

    @Test
    void aDiskSizeWithoutAUnitIsRefused() {
        assertThat(belay("vm create db --memory 64M --disk 32 --no-start")).isEqualTo(1);
        assertThat(err()).contains("--disk 32G");
        assertThat(belay("vm create db --memory 64M --disk 32G --no-start --json")).isZero();
        assertThat(out()).contains("\"sizeMiB\":32768");
    }

    @Test
    void aVmIsCreatedFromFlagsAndEditedWithFamiliarWords() {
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
        assertThat(belay("node list")).isZero();
        assertThat(out()).contains("alpha");
        assertThat(belay("vm revert db one")).isEqualTo(1);
        assertThat(err()).contains("--yes");
        assertThat(belay("vm rm db")).isZero();
    }
}
