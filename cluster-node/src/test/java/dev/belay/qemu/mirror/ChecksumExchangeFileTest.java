package dev.belay.qemu.mirror;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.qemu.disk.DiskChecksums;
import dev.belay.qemu.mirror.ChecksumExchangeFile.ResponseHeader;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the file that two servers use to compare their copies of a disk. One server writes a
 * request into the file, and the other server responds with checksums.
 */
class ChecksumExchangeFileTest {
    private static final int DISK_BYTES = 1 << 20;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private DiskChecksums checksums;

    @BeforeEach
    void computeChecksums() throws IOException {
        var diskFile = dir.resolve("disk");
        Files.write(diskFile, new byte[DISK_BYTES]);
        checksums = DiskChecksums.of(diskFile, 1, (_, _) -> {});
    }

    private Path exchangePath() {
        return dir.resolve("checksums");
    }

    private void writeRequest(long requestId) throws IOException {
        try (var file = new RandomAccessFile(exchangePath().toFile(), "rw")) {
            file.write(ChecksumExchangeFile.encodeRequest(requestId));
        }
    }

    private byte[] readExchangeFile() throws IOException {
        return Files.readAllBytes(exchangePath());
    }

    @Test
    void responseReportsProgressUntilChecksumsAreWritten() throws IOException {
        try (var file = ChecksumExchangeFile.create(exchangePath(), DISK_BYTES)) {
            assertThat(file.readRequestId()).isZero();
            writeRequest(68);
            assertThat(file.readRequestId()).isEqualTo(68);

            file.writeProgress(DISK_BYTES, 3, 7);
            assertThat(ResponseHeader.parse(readExchangeFile()).doneBytes()).isEqualTo(3);
            assertThat(ResponseHeader.parse(readExchangeFile()).totalBytes()).isEqualTo(7);
            assertThat(ResponseHeader.parse(readExchangeFile()).requestId()).isZero();

            file.writeResponse(68, checksums);
            ResponseHeader.parse(readExchangeFile()).requireMatch(68, DISK_BYTES);
            assertThat(
                            ByteBuffer.wrap(
                                    readExchangeFile(),
                                    ChecksumExchangeFile.CHECKSUMS_OFFSET,
                                    DiskChecksums.totalHashBytes(DISK_BYTES)))
                    .isEqualTo(checksums.concatenatedHashes());
        }
    }

    /**
     * An old response is unusable, because the disk may have changed since its checksums were
     * computed.
     */
    @Test
    void rejectsResponseToEarlierRequest() throws IOException {
        try (var file = ChecksumExchangeFile.create(exchangePath(), DISK_BYTES)) {
            file.writeResponse(68, checksums);
            writeRequest(69);
            assertThatThrownBy(() ->
                            ResponseHeader.parse(readExchangeFile()).requireMatch(69, DISK_BYTES))
                    .hasMessageContaining("expected checksums");
            file.writeProgress(DISK_BYTES, 0, 7);
            assertThatThrownBy(() ->
                            ResponseHeader.parse(readExchangeFile()).requireMatch(68, DISK_BYTES))
                    .hasMessageContaining("expected checksums");
        }
    }

    @Test
    void rejectsResponseForDifferentDiskSize() throws IOException {
        try (var file = ChecksumExchangeFile.create(exchangePath(), DISK_BYTES)) {
            file.writeResponse(68, checksums);
            assertThatThrownBy(() ->
                            ResponseHeader.parse(readExchangeFile())
                                    .requireMatch(68, DISK_BYTES + 512))
                    .hasMessageContaining("expected checksums");
        }
    }

    @Test
    void rejectsTruncatedResponse() {
        assertThatThrownBy(() -> ResponseHeader.parse(new byte[ChecksumExchangeFile.BLOCK_BYTES]))
                .hasMessageContaining("4096 bytes");
    }
}
