package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Damages a file on the real drive of a {@link Lab}'s server, which requires root. */
@Tag("tools")
class DiskCopyTest extends FakeNodeLabFixture {
    private static final int BLOCK = FileExtent.BLOCK_BYTES;
    private static final int BLOCK_COUNT = 1024;
    private static final long DISK_BYTES = 64 << 20;

    private final byte[] data = new byte[BLOCK_COUNT * BLOCK];

    private Lab startLab(boolean hasBadSectors) {
        return Lab.up(
                LabOptions.of("damage-test", 1, 0)
                        .withHome(home)
                        .withStartupTimeout(TIMEOUT)
                        .withNodeCommand(fakeNodeCommand())
                        .withBadSectors(hasBadSectors));
    }

    /** Creates a disk that starts with {@link #data}, and ends in a hole. */
    private DiskCopy createCopy(Lab lab) throws IOException {
        var copy = lab.diskCopy("alpha", "web");
        new Random(1).nextBytes(data);
        Files.createDirectories(lab.disksDirectory("alpha").resolve("legs/web"));
        Files.write(copy.file(), data);
        Shell.run("truncate", "--size=" + DISK_BYTES, copy.file().toString());
        Shell.run("sync", "--file-system", copy.file().toString());
        return copy;
    }

    /** Writes one block with direct I/O, as QEMU does. */
    private static void writeBlock(DiskCopy copy, Path source, int block, String conversions) {
        Shell.run(
                "dd",
                "if=" + source,
                "of=" + copy.file(),
                "bs=" + BLOCK,
                "skip=" + block,
                "seek=" + block,
                "count=1",
                "oflag=direct",
                "conv=" + conversions);
    }

    private void rewriteBlock(DiskCopy copy, int block) throws IOException {
        writeBlock(copy, Files.write(home.resolve("original"), data), block, "notrunc,fdatasync");
    }

    /** Probes the blocks around those that the test damages. */
    private static List<Integer> unreadableBlocks(DiskCopy copy) {
        return IntStream.concat(IntStream.range(290, 310), IntStream.range(695, 705))
                .filter(block -> copy.isUnreadable((long) block * BLOCK))
                .boxed()
                .toList();
    }

    private static void cyclePower(Lab lab) {
        lab.cutPower("alpha");
        lab.start("alpha");
    }

    private byte[] dataInvertedAt(int offset, int length) {
        var expected = data.clone();
        for (int i = offset; i < offset + length; i++) {
            expected[i] = (byte) ~expected[i];
        }
        return expected;
    }

    @Test
    void blocksStayUnreadableUntilEachIsRewritten() throws IOException {
        try (var lab = startLab(true)) {
            var copy = createCopy(lab);
            var changedAt = Files.getAttribute(copy.file(), "unix:ctime");
            try (var openedEarlier = FileChannel.open(copy.file())) {
                copy.makeUnreadable(300L * BLOCK + 100, 2 * BLOCK);
                copy.makeUnreadable(700L * BLOCK, 1);

                assertThat(Files.getAttribute(copy.file(), "unix:ctime")).isEqualTo(changedAt);
                assertThatThrownBy(
                                () -> openedEarlier.read(ByteBuffer.allocate(BLOCK), 301L * BLOCK))
                        .hasMessage("Input/output error");
                assertThatThrownBy(() -> Files.readAllBytes(copy.file()))
                        .hasMessage("Input/output error");
                assertThatThrownBy(() -> copy.read(0, data.length))
                        .hasMessageContaining("Input/output error");
                assertThat(unreadableBlocks(copy)).containsExactly(300, 301, 302, 700);
                assertThat(copy.read(303L * BLOCK, 397 * BLOCK))
                        .isEqualTo(Arrays.copyOfRange(data, 303 * BLOCK, 700 * BLOCK));

                rewriteBlock(copy, 299);
                rewriteBlock(copy, 301);
                assertThat(unreadableBlocks(copy)).containsExactly(300, 302, 700);
            }

            cyclePower(lab);
            assertThat(unreadableBlocks(copy)).containsExactly(300, 302, 700);

            // An open file makes the repair move the drive to a new image.
            try (var _ = FileChannel.open(copy.file())) {
                lab.injectFault("alpha", ComponentFault.DISK_ERROR);
                assertThatThrownBy(copy::delete).hasMessageContaining("lab repair alpha disk");
                lab.repair("alpha", ComponentFault.Component.DISK);
            }
            assertThat(unreadableBlocks(copy)).containsExactly(300, 302, 700);

            for (int block : List.of(700, 300, 302)) {
                rewriteBlock(copy, block);
            }
            // This write is never flushed, so the power cut must drop it.
            writeBlock(copy, Path.of("/dev/zero"), 0, "notrunc");
            cyclePower(lab);
            assertThat(copy.read(0, data.length)).isEqualTo(data);

            copy.corrupt(10, 20);
            assertThat(copy.read(0, data.length)).isEqualTo(dataInvertedAt(10, 20));
        }
        awaitCondition(() -> loopDeviceFilesUnder(home).isEmpty());
    }

    @Test
    void corruptionChangesNoTimestampButEditDoes() throws IOException {
        try (var lab = startLab(false)) {
            var copy = createCopy(lab);
            var attributes = "unix:ctime,lastModifiedTime,ino,size";
            var before = Files.readAttributes(copy.file(), attributes);
            int offset = 5 * BLOCK - 3;
            var expected = dataInvertedAt(offset, 10);

            copy.corrupt(offset, 10);

            assertThat(copy.read(0, data.length)).isEqualTo(expected);
            assertThat(Arrays.copyOf(Files.readAllBytes(copy.file()), data.length))
                    .isEqualTo(expected);
            cyclePower(lab);
            assertThat(copy.read(0, data.length)).isEqualTo(expected);
            assertThat(Files.readAttributes(copy.file(), attributes)).isEqualTo(before);

            copy.edit(offset, 10);

            assertThat(copy.read(0, data.length)).isEqualTo(data);
            assertThat(Files.getAttribute(copy.file(), "unix:ctime"))
                    .isNotEqualTo(before.get("ctime"));

            assertThatThrownBy(() -> copy.corrupt(data.length - 1, 2))
                    .hasMessageContainingAll("hole", "there is data at --offset");
            assertThatThrownBy(() -> copy.edit(DISK_BYTES, 1)).hasMessageContaining("within");
            assertThatThrownBy(() -> copy.makeUnreadable(0, 1))
                    .hasMessageContaining("--bad-sectors");
            assertThatThrownBy(() -> lab.diskCopy("alpha", "web", "root").delete())
                    .hasMessageContaining("no copy of disk 'root'");
            assertThatThrownBy(() -> lab.diskCopy("alpha", "db").remember())
                    .hasMessageContaining("no copy of VM db");
            assertThatThrownBy(() -> lab.diskCopy("alpha", "web", "../data"))
                    .hasMessageContaining("not a disk name");
            assertThat(copy.read(0, data.length)).isEqualTo(data);
        }
    }

    @Test
    void rollBackRestoresWholeDirectoryAfterOtherDamage() throws IOException {
        try (var lab = startLab(false)) {
            var copy = createCopy(lab);
            var stamp = Files.writeString(copy.file().resolveSibling("stamp.json"), "1");
            assertThatThrownBy(copy::rollBack).hasMessageContaining("--remember");
            copy.remember();
            Files.writeString(stamp, "2");
            var laterFile = Files.createFile(copy.file().resolveSibling("later"));

            assertThatThrownBy(() -> copy.truncate(DISK_BYTES)).hasMessageContaining("less than");
            copy.truncate(100);
            assertThat(copy.read(90, BLOCK)).isEqualTo(Arrays.copyOfRange(data, 90, 100));
            copy.delete();
            assertThat(copy.file()).doesNotExist();
            assertThat(stamp).hasContent("2");

            copy.rollBack();

            cyclePower(lab);
            assertThat(copy.file()).hasSize(DISK_BYTES);
            assertThat(copy.read(0, data.length)).isEqualTo(data);
            assertThat(stamp).hasContent("1");
            assertThat(laterFile).doesNotExist();
        }
    }
}
