package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.lab.ComponentFault.Component;
import dev.belay.lab.LabStatus.State;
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

/**
 * Tests the disk and network uplink faults that a {@link Lab} injects into its server alpha. The
 * file systems and links are real, so these tests require root.
 */
@Tag("tools")
class ComponentFaultTest extends FakeNodeLabFixture {
    /** Must differ from the lab names in other test classes, which run in parallel. */
    private static final String LAB_NAME = "part-test";

    private static final int BLOCK_SIZE = 4096;
    private static final Duration MIN_BLOCKED_TIME = Duration.ofSeconds(1);

    // --- Disks ---------------------------------------------------------------------------------

    @ParameterizedTest
    @EnumSource(names = {"DISK_ERROR", "DISK_READ_ONLY"})
    void failedDiskRejectsWritesButKeepsFlushedData(ComponentFault fault) throws IOException {
        try (var lab = Lab.up(options(LAB_NAME));
                var channel = openTestFile(lab)) {
            writeBlock(channel, 0, 'a');
            channel.force(true);

            lab.injectFault("alpha", fault);

            assertThatThrownBy(() -> writeBlock(channel, 0, 'b')).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> writeBlock(channel, 1, 'b')).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> Files.createFile(lab.disksDirectory("alpha").resolve("new")))
                    .isInstanceOf(IOException.class);
            // The node's data directory is on another disk, so it stays writable.
            Files.writeString(lab.dataDirectory("alpha").resolve("journal"), "still writable");
            awaitAllReady(lab);
            assertThat(lab.status().nodes().getFirst().faults()).containsExactly(fault);
            assertThatThrownBy(() -> lab.injectFault("alpha", ComponentFault.DISK_FULL))
                    .hasMessageContainingAll(fault.mode(), "belay lab repair alpha disk");

            assertThat(lab.repair("alpha", Component.DISK)).containsExactly(fault);

            // The node sees the repaired disk, although a file is still open on the failed mount.
            assertThat(runOnAlpha(lab, "head -c 1 " + testFile(lab))).isEqualTo("a");
            runOnAlpha(lab, "echo b >" + testFile(lab));
            assertThat(testFile(lab)).hasContent("b");
            assertThatThrownBy(() -> writeBlock(channel, 0, 'c')).isInstanceOf(IOException.class);
            assertThat(lab.status().nodes().getFirst().faults()).isEmpty();
        }
    }

    @Test
    void writeToHungDiskBlocksUntilRepair() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME));
                var channel = openTestFile(lab)) {
            writeBlock(channel, 0, 'a');

            lab.injectFault("alpha", ComponentFault.DISK_HANG);

            var pendingWrite = writeAsync(channel);
            assertThat(pendingWrite).failsWithin(MIN_BLOCKED_TIME);

            lab.repair("alpha", Component.DISK);

            assertThat(pendingWrite).succeedsWithin(TIMEOUT);
        }
    }

    @Test
    void readByNodeFromHungDiskBlocksUntilRepair() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME));
                var channel = openTestFile(lab)) {
            writeBlock(channel, 0, 'a');
            var reader = startReader(lab, testFile(lab));

            lab.injectFault("alpha", ComponentFault.DISK_HANG);
            reader.getOutputStream().close();

            assertThat(reader.onExit().copy()).failsWithin(MIN_BLOCKED_TIME);

            lab.repair("alpha", Component.DISK);

            assertThat(reader.onExit().thenApply(Process::exitValue))
                    .succeedsWithin(TIMEOUT)
                    .isEqualTo(0);
        }
    }

    @Test
    void powerCutKillsBlockedProcessButDiskStaysHung() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.injectFault("alpha", ComponentFault.DISK_HANG);
            blockProcessOnDisk(lab);

            lab.cutPower("alpha");

            assertThat(lab.processIds("alpha")).isEmpty();
            lab.start("alpha");
            lab.awaitReady(TIMEOUT);
            var pendingCreate =
                    CompletableFuture.runAsync(
                            () -> createNewFile(lab), ComponentFaultTest::runOnDaemonThread);
            assertThat(pendingCreate).failsWithin(MIN_BLOCKED_TIME);

            lab.repair("alpha", Component.values());

            assertThat(pendingCreate).succeedsWithin(TIMEOUT);
        }
    }

    @Test
    void labWithHungDiskCanBeRemoved() throws IOException {
        var lab = Lab.up(options(LAB_NAME));
        var channel = openTestFile(lab);
        lab.injectFault("alpha", ComponentFault.DISK_HANG);
        var pendingWrite = writeAsync(channel);
        assertThat(pendingWrite).failsWithin(MIN_BLOCKED_TIME);

        lab.down();

        assertThat(pendingWrite).succeedsWithin(TIMEOUT);
        channel.close();
        assertThat(home).isEmptyDirectory();
        awaitCondition(() -> loopDeviceFilesUnder(home).isEmpty());
    }

    @Test
    void powerCutDropsUnflushedWritesAndChangesBootId() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME))) {
            var bootId = runOnAlpha(lab, "cat /proc/sys/kernel/random/boot_id");
            try (var channel = openTestFile(lab)) {
                writeBlock(channel, 0, 'a');
                channel.force(true);
                writeBlock(channel, 0, 'b');
            }

            lab.cutPower("alpha");
            lab.start("alpha");
            lab.awaitReady(TIMEOUT);

            assertThat(runOnAlpha(lab, "head -c 1 " + testFile(lab))).isEqualTo("a");
            assertThat(runOnAlpha(lab, "cat /proc/sys/kernel/random/boot_id")).isNotEqualTo(bootId);
        }
    }

    @Test
    void fullDiskAllowsOnlyOverwrites() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME));
                var channel = openTestFile(lab)) {
            writeBlock(channel, 0, 'a');

            lab.injectFault("alpha", ComponentFault.DISK_FULL);

            writeBlock(channel, 0, 'b');
            assertThatThrownBy(() -> writeBlock(channel, 100, 'b'))
                    .hasMessageContaining("No space");

            lab.repair("alpha", Component.DISK);

            writeBlock(channel, 100, 'b');
        }
    }

    /** Concurrent repairs occur in chaos tests, where faults overlap. */
    @Test
    void onlyOneOfTwoConcurrentRepairsTakesEffect() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME))) {
            try (var channel = openTestFile(lab)) {
                writeBlock(channel, 0, 'a');
                channel.force(true);
            }
            lab.injectFault("alpha", ComponentFault.DISK_READ_ONLY);

            var concurrentRepair =
                    CompletableFuture.supplyAsync(
                            () -> lab.repair("alpha", Component.DISK),
                            ComponentFaultTest::runOnDaemonThread);
            var repairedFaults = new ArrayList<>(lab.repair("alpha", Component.DISK));
            repairedFaults.addAll(concurrentRepair.join());

            assertThat(repairedFaults).containsExactly(ComponentFault.DISK_READ_ONLY);
            assertThat(runOnAlpha(lab, "head -c 1 " + testFile(lab))).isEqualTo("a");
        }
    }

    /**
     * A failed injection must undo its own changes, because callers repair only faults that were
     * injected successfully.
     */
    @Test
    void failedInjectionIsRolledBack() throws IOException {
        try (var lab = Lab.up(options(LAB_NAME))) {
            // DISK_FULL works by creating a huge file named "filler". A directory of that name
            // makes the injection fail.
            var filler = Files.createDirectory(lab.disksDirectory("alpha").resolve("filler"));

            assertThatThrownBy(() -> lab.injectFault("alpha", ComponentFault.DISK_FULL))
                    .hasMessageContaining("still free");

            assertThat(filler).doesNotExist();
            assertThat(lab.status().nodes().getFirst().faults()).isEmpty();
        }
    }

    @Test
    void rejectsDiskFaultOnWitness() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            assertThatThrownBy(() -> lab.injectFault("witness", ComponentFault.DISK_ERROR))
                    .isInstanceOf(LabException.class)
                    .hasMessageContaining("witness has no dedicated VM disk");
            assertThat(lab.status().nodes().getLast().faults()).isEmpty();
        }
    }

    /** Simulates a container without loop devices. */
    @Test
    void labRunsWithoutDedicatedDisksWhenMountingFails() throws Exception {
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
        command.addAll(javaCommand("dev.belay.lab.BoundLab"));
        command.addAll(List.of(home.toString(), LAB_NAME));
        command.addAll(fakeNodeCommand());
        var labOwnerProcess =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(home.resolve("log").toFile())
                        .start();
        try {
            awaitCondition(() -> readLog(home.resolve("log")).contains("up: " + LAB_NAME));
            var lab = Lab.open(LAB_NAME, home);
            awaitAllReady(lab);
            assertThat(lab.disksDirectory("alpha")).isEqualTo(lab.dataDirectory("alpha"));
            assertThatThrownBy(() -> lab.injectFault("alpha", ComponentFault.DISK_ERROR))
                    .isInstanceOf(LabException.class)
                    .hasMessageContainingAll("alpha has no dedicated VM disk", "`mount");
            // Remove the lab before killing its owner process. Otherwise a parallel test could
            // consider the lab abandoned and remove it at the same time.
            lab.down();
        } finally {
            labOwnerProcess.destroyForcibly().waitFor();
        }
    }

    // --- Uplinks -------------------------------------------------------------------------------

    @Test
    void uplinkHasNoCarrierUntilRepaired() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            assertThat(readCarrier(lab)).isEqualTo("1");

            lab.injectFault("alpha", ComponentFault.UPLINK_CARRIER);

            assertThat(readCarrier(lab)).isEqualTo("0");
            assertThat(LabApi.isListening(lab.apiUri("alpha"))).isFalse();
            awaitCondition(() -> LabApi.isListening(lab.apiUri("bravo")));
            assertThat(lab.apiUris()).doesNotContain(lab.apiUri("alpha"));

            lab.repair("alpha", Component.UPLINK);

            assertThat(readCarrier(lab)).isEqualTo("1");
            lab.awaitReady("alpha", TIMEOUT);
        }
    }

    @Test
    void silentUplinkKeepsCarrierButDropsTraffic() {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.injectFault("alpha", ComponentFault.UPLINK_SILENT);

            assertThat(readCarrier(lab)).isEqualTo("1");
            assertThat(LabApi.isListening(lab.apiUri("alpha"))).isFalse();
            assertThat(canConnect(lab, "alpha", "bravo")).isFalse();
            awaitCondition(() -> canConnect(lab, "witness", "bravo"));

            lab.repair("alpha", Component.UPLINK);

            lab.awaitReady("alpha", TIMEOUT);
            // Poll, because the kernel retries a failed ARP lookup only once a second.
            awaitCondition(() -> canConnect(lab, "alpha", "bravo"));
        }
    }

    /**
     * Also checks that the repaired fault leaves no nftables table behind. The names of such tables
     * contain "blyc".
     */
    @ParameterizedTest
    @EnumSource(names = {"UPLINK_CARRIER", "UPLINK_SILENT"})
    void uplinkFaultPersistsAcrossPowerCut(ComponentFault fault) {
        try (var lab = Lab.up(options(LAB_NAME))) {
            lab.injectFault("alpha", fault);
            lab.cutPower("alpha");

            lab.start("alpha");

            awaitCondition(() -> !lab.processIds("alpha").isEmpty());
            assertThat(LabApi.isListening(lab.apiUri("alpha"))).isFalse();
            var alphaStatus = lab.status().nodes().getFirst();
            assertThat(alphaStatus.state()).isEqualTo(State.NOT_READY);
            assertThat(alphaStatus.faults()).containsExactly(fault);

            lab.cutPower("alpha");
            lab.repair("alpha", Component.UPLINK);
            lab.start("alpha");

            lab.awaitReady(TIMEOUT);
        }
        assertThat(Shell.run("nft", "list", "tables", "bridge")).doesNotContain("blyc");
    }

    // --- Helpers -------------------------------------------------------------------------------

    private static Path testFile(Lab lab) {
        return lab.disksDirectory("alpha").resolve("file");
    }

    /** Opens the file with direct I/O, like QEMU. */
    private static FileChannel openTestFile(Lab lab) throws IOException {
        return FileChannel.open(
                testFile(lab),
                StandardOpenOption.CREATE,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                ExtendedOpenOption.DIRECT);
    }

    private static void writeBlock(FileChannel channel, int block, char fill) throws IOException {
        var bytes =
                ByteBuffer.allocateDirect(2 * BLOCK_SIZE)
                        .alignedSlice(BLOCK_SIZE)
                        .limit(BLOCK_SIZE);
        while (bytes.hasRemaining()) {
            bytes.put((byte) fill);
        }
        channel.write(bytes.flip(), (long) block * BLOCK_SIZE);
    }

    private static CompletableFuture<Void> writeAsync(FileChannel channel) {
        return CompletableFuture.runAsync(
                () -> {
                    try {
                        writeBlock(channel, 0, 'b');
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                ComponentFaultTest::runOnDaemonThread);
    }

    private static void createNewFile(Lab lab) {
        try {
            Files.createFile(lab.disksDirectory("alpha").resolve("new"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The task may block forever. */
    private static void runOnDaemonThread(Runnable task) {
        Thread.ofPlatform().daemon().start(task);
    }

    /** Runs a script in the node's mount namespace. */
    private static String runOnAlpha(Lab lab, String script) {
        var jvmPid = lab.status().nodes().getFirst().jvmPid().orElseThrow();
        return Shell.run(
                "nsenter", "--target", Long.toString(jvmPid), "--mount", "sh", "-c", script);
    }

    private static String readCarrier(Lab lab) {
        return Shell.run(
                        "ip",
                        "netns",
                        "exec",
                        lab.namespace("alpha"),
                        "cat",
                        "/sys/class/net/up0/carrier")
                .strip();
    }

    /** Tries a TCP connection over the client network. */
    private static boolean canConnect(Lab lab, String from, String to) {
        return Shell.tryRun(
                        "",
                        "ip",
                        "netns",
                        "exec",
                        lab.namespace(from),
                        "timeout",
                        "1",
                        "bash",
                        "-c",
                        "exec 3<>/dev/tcp/%s/%d"
                                .formatted(lab.apiUri(to).getHost(), LabPlan.API_PORT))
                .isOk();
    }

    private static String readLog(Path log) {
        try {
            return Files.exists(log) ? Files.readString(log) : "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
