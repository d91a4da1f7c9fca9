package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.qemu.disk.LegSums;
import dev.belay.qemu.pair.SumsFile.Answer;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How a primary hears what its other server's copy of a disk holds. */
class SumsFileTest {
    private static final int SIZE = 1 << 20;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private LegSums sums;

    @BeforeEach
    void hash() throws IOException {
        var leg = dir.resolve("leg");
        Files.write(leg, new byte[SIZE]);
        sums = LegSums.of(leg, 1, (_, _) -> {});
    }

    private Path path() {
        return dir.resolve("sums0");
    }

    private void ask(long question) throws IOException {
        try (var file = new RandomAccessFile(path().toFile(), "rw")) {
            file.write(SumsFile.question(question));
        }
    }

    private byte[] read() throws IOException {
        return Files.readAllBytes(path());
    }

    @Test
    void whoAsksIsToldHowFarItIsAndThenTheHashes() throws IOException {
        try (var file = SumsFile.create(path(), SIZE)) {
            assertThat(file.question()).isZero();
            ask(68);
            assertThat(file.question()).isEqualTo(68);

            file.reading(SIZE, 3, 7);
            assertThat(Answer.in(read()).done()).isEqualTo(3);
            assertThat(Answer.in(read()).total()).isEqualTo(7);
            assertThat(Answer.in(read()).question()).isZero();

            file.answer(68, sums);
            Answer.in(read()).require(68, SIZE);
            assertThat(ByteBuffer.wrap(read(), SumsFile.SUMS, LegSums.length(SIZE)))
                    .isEqualTo(sums.bytes());
        }
    }

    /** What was read before the question may have been written over since. */
    @Test
    void theAnswerToAnEarlierQuestionIsNone() throws IOException {
        try (var file = SumsFile.create(path(), SIZE)) {
            file.answer(68, sums);
            ask(69);
            assertThatThrownBy(() -> Answer.in(read()).require(69, SIZE))
                    .hasMessageContaining("expected checksums");
            file.reading(SIZE, 0, 7);
            assertThatThrownBy(() -> Answer.in(read()).require(68, SIZE))
                    .hasMessageContaining("expected checksums");
        }
    }

    @Test
    void soIsThatOfAnotherDisk() throws IOException {
        try (var file = SumsFile.create(path(), SIZE)) {
            file.answer(68, sums);
            assertThatThrownBy(() -> Answer.in(read()).require(68, SIZE + 512))
                    .hasMessageContaining("expected checksums");
        }
    }

    @Test
    void whatCameInPartIsNone() {
        assertThatThrownBy(() -> Answer.in(new byte[SumsFile.BLOCK]))
                .hasMessageContaining("4096 bytes");
    }
}
