package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.lab.LabStatus.State;
import dev.belay.lab.PartFault.Part;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What becomes of real files and cables when a part of a node fails. Needs root. */
@Tag("tools")
class PartFaultTest extends StandInLabs {
    /** Classes that run side by side have labs of their own names. */
    private static final String NAME = "part-test";

    private static final int BLOCK = 4096;
    private static final Duration SOON = Duration.ofSeconds(1);

    // --- Disks ---------------------------------------------------------------------------------

    @ParameterizedTest
    @EnumSource(names = {"DISK_ERROR", "DISK_READ_ONLY"})
    void aDiskThatFailsRefusesWhatIsWrittenAndHasItsOldBytesWhenItIsRepaired(PartFault fault)
            throws IOException {
        try (var lab = Lab.up(options(NAME));
                var disk = open(lab)) {
            write(disk, 0, 'a');
            disk.force(true);

            lab.fail("alpha", fault);

            assertThatThrownBy(() -> write(disk, 0, 'b')).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> write(disk, 1, 'b')).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> Files.createFile(lab.disks("alpha").resolve("new")))
                    .isInstanceOf(IOException.class);
            // The node's own data are on another disk.
            Files.writeString(lab.data("alpha").resolve("journal"), "goes on");
            awaitAllReady(lab);
            assertThat(lab.status().nodes().getFirst().broken()).containsExactly(fault);
            assertThatThrownBy(() -> lab.fail("alpha", PartFault.DISK_FULL))
                    .hasMessageContainingAll(fault.how(), "belay lab repair alpha disk");

            assertThat(lab.repair("alpha", Part.DISK)).containsExactly(fault);

            // As the node's processes see it, while one still has a file open on the broken one.
            assertThat(inNode(lab, "head -c 1 " + file(lab))).isEqualTo("a");
            inNode(lab, "echo b >" + file(lab));
            assertThat(file(lab)).hasContent("b");
            assertThatThrownBy(() -> write(disk, 0, 'c')).isInstanceOf(IOException.class);
            assertThat(lab.status().nodes().getFirst().broken()).isEmpty();
        }
    }

    @Test
    void whoWritesToADiskThatHangsWaitsUntilItIsRepaired() throws IOException {
        try (var lab = Lab.up(options(NAME));
                var disk = open(lab)) {
            write(disk, 0, 'a');

            lab.fail("alpha", PartFault.DISK_HANG);

            var written = writing(disk);
            assertThat(written).failsWithin(SOON);
            assertThat(disk.read(ByteBuffer.allocateDirect(2 * BLOCK).alignedSlice(BLOCK), 0))
                    .isPositive();
            assertThat(written).isNotDone();

            lab.repair("alpha", Part.DISK);

            assertThat(written).succeedsWithin(PATIENCE);
        }
    }

    @Test
    void aPowerCutEndsWhoWaitsForADiskAndDoesNotMendIt() throws IOException {
        try (var lab = Lab.up(options(NAME))) {
            lab.fail("alpha", PartFault.DISK_HANG);
            waitForDisk(lab);

            lab.kill("alpha");

            assertThat(lab.processIds("alpha")).isEmpty();
            lab.start("alpha");
            lab.awaitReady(PATIENCE);
            var made = CompletableFuture.runAsync(() -> touch(lab), PartFaultTest::start);
            assertThat(made).failsWithin(SOON);

            lab.repair("alpha", Part.values());

            assertThat(made).succeedsWithin(PATIENCE);
        }
    }

    @Test
    void aLabWithADiskThatHangsGoesWithoutATrace() throws IOException {
        var lab = Lab.up(options(NAME));
        var disk = open(lab);
        lab.fail("alpha", PartFault.DISK_HANG);
        var written = writing(disk);
        assertThat(written).failsWithin(SOON);

        lab.down();

        assertThat(written).succeedsWithin(PATIENCE);
        disk.close();
        assertThat(home).isEmptyDirectory();
        until(() -> loops(home).isEmpty());
    }

    @Test
    void aPowerCutDropsUnflushedWritesAndChangesTheBootId() throws IOException {
        try (var lab = Lab.up(options(NAME))) {
            var boot = inNode(lab, "cat /proc/sys/kernel/random/boot_id");
            try (var disk = open(lab)) {
                write(disk, 0, 'a');
                disk.force(true);
                write(disk, 0, 'b');
            }

            lab.kill("alpha");
            lab.start("alpha");
            lab.awaitReady(PATIENCE);

            assertThat(inNode(lab, "head -c 1 " + file(lab))).isEqualTo("a");
            assertThat(inNode(lab, "cat /proc/sys/kernel/random/boot_id")).isNotEqualTo(boot);
        }
    }

    @Test
    void aFullDiskTakesNothingNew() throws IOException {
        try (var lab = Lab.up(options(NAME));
                var disk = open(lab)) {
            write(disk, 0, 'a');

            lab.fail("alpha", PartFault.DISK_FULL);

            write(disk, 0, 'b');
            assertThatThrownBy(() -> write(disk, 100, 'b')).hasMessageContaining("No space");

            lab.repair("alpha", Part.DISK);

            write(disk, 100, 'b');
        }
    }

    /** In chaos a disk's fault may end just when its server is to lose its power. */
    @Test
    void ofTwoWhoRepairADiskAtOnceOneDoesIt() throws IOException {
        try (var lab = Lab.up(options(NAME))) {
            try (var disk = open(lab)) {
                write(disk, 0, 'a');
                disk.force(true);
            }
            lab.fail("alpha", PartFault.DISK_READ_ONLY);

            var other =
                    CompletableFuture.supplyAsync(
                            () -> lab.repair("alpha", Part.DISK), PartFaultTest::start);
            var repaired = new ArrayList<>(lab.repair("alpha", Part.DISK));
            repaired.addAll(other.join());

            assertThat(repaired).containsExactly(PartFault.DISK_READ_ONLY);
            assertThat(inNode(lab, "head -c 1 " + file(lab))).isEqualTo("a");
        }
    }

    /** Chaos does not mend a fault that was refused. */
    @Test
    void aFaultThatCouldNotBeMadeLeavesNothingBroken() throws IOException {
        try (var lab = Lab.up(options(NAME))) {
            // The file that fills the disk cannot be made where a folder has its name.
            var filler = Files.createDirectory(lab.disks("alpha").resolve("filler"));

            assertThatThrownBy(() -> lab.fail("alpha", PartFault.DISK_FULL))
                    .hasMessageContaining("still free");

            assertThat(filler).doesNotExist();
            assertThat(lab.status().nodes().getFirst().broken()).isEmpty();
        }
    }

    @Test
    void aNodeWithoutVmsHasNoDiskForThem() {
        try (var lab = Lab.up(options(NAME))) {
            assertThatThrownBy(() -> lab.fail("witness", PartFault.DISK_ERROR))
                    .isInstanceOf(LabException.class)
                    .hasMessageContaining("witness has no dedicated VM disk");
            assertThat(lab.status().nodes().getLast().broken()).isEmpty();
        }
    }

    /** As in a container. */
    @Test
    void whereNothingCanBeMountedALabGoesOnWithoutDisksAndSaysSo() throws Exception {
        var command =
                new ArrayList<>(
                        List.of(
                                "unshare",
                                "--mount",
                                "--propagation",
                                "unchanged",
                                "sh",
                                "-c",
                                "mount --make-rprivate /dev"
                                        + " && for i in /dev/loop*; do mount --bind /dev/null $i; done"
                                        + " && exec \"$@\"",
                                "sh"));
        command.addAll(java("dev.belay.lab.BoundLab"));
        command.addAll(List.of(home.toString(), NAME));
        command.addAll(standIn());
        var process =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(home.resolve("log").toFile())
                        .start();
        try {
            until(() -> said(home.resolve("log")).contains("up: " + NAME));
            var lab = Lab.open(NAME, home);
            awaitAllReady(lab);
            assertThat(lab.disks("alpha")).isEqualTo(lab.data("alpha"));
            assertThatThrownBy(() -> lab.fail("alpha", PartFault.DISK_ERROR))
                    .isInstanceOf(LabException.class)
                    .hasMessageContainingAll("alpha has no dedicated VM disk", "`mount");
            // While it has an owner, nobody else removes it.
            lab.down();
        } finally {
            process.destroyForcibly().waitFor();
        }
    }

    // --- Uplinks -------------------------------------------------------------------------------

    @Test
    void anUplinkLosesItsCarrierAndGetsItBack() {
        try (var lab = Lab.up(options(NAME))) {
            assertThat(carrier(lab)).isEqualTo("1");

            lab.fail("alpha", PartFault.UPLINK_CARRIER);

            assertThat(carrier(lab)).isEqualTo("0");
            assertThat(LabApi.isListening(lab.api("alpha"))).isFalse();
            until(() -> LabApi.isListening(lab.api("bravo")));
            assertThat(lab.apis()).doesNotContain(lab.api("alpha"));

            lab.repair("alpha", Part.UPLINK);

            assertThat(carrier(lab)).isEqualTo("1");
            lab.awaitReady("alpha", PATIENCE);
        }
    }

    @Test
    void aSilentUplinkKeepsItsCarrierAndLetsNothingThrough() {
        try (var lab = Lab.up(options(NAME))) {
            lab.fail("alpha", PartFault.UPLINK_SILENT);

            assertThat(carrier(lab)).isEqualTo("1");
            assertThat(LabApi.isListening(lab.api("alpha"))).isFalse();
            assertThat(pings(lab, "alpha", "bravo")).isFalse();
            until(() -> pings(lab, "witness", "bravo"));

            lab.repair("alpha", Part.UPLINK);

            lab.awaitReady("alpha", PATIENCE);
            // The kernel asks for a neighbour that did not answer only once a second.
            until(() -> pings(lab, "alpha", "bravo"));
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"UPLINK_CARRIER", "UPLINK_SILENT"})
    void aBrokenUplinkOutlastsAPowerCut(PartFault fault) {
        try (var lab = Lab.up(options(NAME))) {
            lab.fail("alpha", fault);
            lab.kill("alpha");

            lab.start("alpha");

            until(() -> !lab.processIds("alpha").isEmpty());
            assertThat(LabApi.isListening(lab.api("alpha"))).isFalse();
            var alpha = lab.status().nodes().getFirst();
            assertThat(alpha.state()).isEqualTo(State.NOT_READY);
            assertThat(alpha.broken()).containsExactly(fault);

            lab.kill("alpha");
            lab.repair("alpha", Part.UPLINK);
            lab.start("alpha");

            lab.awaitReady(PATIENCE);
        }
        assertThat(Shell.run("nft", "list", "tables", "bridge")).doesNotContain("blyc");
    }

    // --- Helpers -------------------------------------------------------------------------------

    private static Path file(Lab lab) {
        return lab.disks("alpha").resolve("file");
    }

    /** As QEMU has a guest's disk open. */
    private static FileChannel open(Lab lab) throws IOException {
        return FileChannel.open(
                file(lab),
                StandardOpenOption.CREATE,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                ExtendedOpenOption.DIRECT);
    }

    private static void write(FileChannel disk, int block, char text) throws IOException {
        var bytes = ByteBuffer.allocateDirect(2 * BLOCK).alignedSlice(BLOCK).limit(BLOCK);
        while (bytes.hasRemaining()) {
            bytes.put((byte) text);
        }
        disk.write(bytes.flip(), (long) block * BLOCK);
    }

    private static CompletableFuture<Void> writing(FileChannel disk) {
        return CompletableFuture.runAsync(
                () -> {
                    try {
                        write(disk, 0, 'b');
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                PartFaultTest::start);
    }

    private static void touch(Lab lab) {
        try {
            Files.createFile(lab.disks("alpha").resolve("new"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** It may wait for ever. */
    private static void start(Runnable task) {
        Thread.ofPlatform().daemon().start(task);
    }

    /** In a process that sees what the node's own see. */
    private static String inNode(Lab lab, String script) {
        var jvm = lab.status().nodes().getFirst().jvm().orElseThrow();
        return Shell.run("nsenter", "--target", Long.toString(jvm), "--mount", "sh", "-c", script);
    }

    private static String carrier(Lab lab) {
        return Shell.run(
                        "ip",
                        "netns",
                        "exec",
                        lab.namespace("alpha"),
                        "cat",
                        "/sys/class/net/up0/carrier")
                .strip();
    }

    /** Over the clients' network. */
    private static boolean pings(Lab lab, String from, String to) {
        return Shell.attempt(
                        "",
                        "ip",
                        "netns",
                        "exec",
                        lab.namespace(from),
                        "timeout",
                        "1",
                        "bash",
                        "-c",
                        "exec 3<>/dev/tcp/%s/%d".formatted(lab.api(to).getHost(), LabPlan.API_PORT))
                .isOk();
    }

    private static String said(Path log) {
        try {
            return Files.exists(log) ? Files.readString(log) : "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
