package dev.belay.persistence.raft.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DamageNoticeTest {
    @TempDir Path directory;

    private DamageNotice notice() {
        return DamageNotice.in(directory);
    }

    @Test
    void laterDamageDoesNotHideEarlierDamage() {
        notice().report("Events are lost.");
        notice().report("A file\nis damaged.");
        notice().report("Events are lost.");

        assertThat(notice().recent()).contains("A file is damaged. Events are lost.");
    }

    @Test
    void noticeSurvivesRestart() throws IOException {
        notice().report("First.");
        notice().report("Second.");

        var restarted = new DamageNotice(Files.copy(notice().file(), directory.resolve("copy")));

        assertThat(restarted.recent()).contains("Second. First.");
    }

    @Test
    void correctedClockDoesNotEndNotice() {
        notice().add("Lost.", false, Instant.EPOCH);

        assertThat(notice().recent()).contains("Lost.");
    }

    @Test
    void keepsOnlyNewestFindings() {
        IntStream.range(0, 100).forEach(number -> notice().report(Integer.toString(number)));

        assertThat(notice().recent()).contains("99 98 97 96 95 94 93 92");
    }

    @Test
    void showsDamageThatCannotBeSaved() throws IOException {
        var obstacle = Files.createDirectories(notice().file().resolve("obstacle"));

        notice().report("First.");

        assertThat(notice().recent()).contains("First.");

        Files.delete(obstacle);
        Files.delete(notice().file());
        notice().report("Second.");

        assertThat(notice().file()).content().contains("First.", "Second.");
    }

    @Test
    void permanentLossIsShownForOneDayOnly() throws IOException {
        var past = Instant.now().minus(Duration.ofDays(2));
        Files.writeString(notice().file(), past + " Lost.\ntorn line\n" + past + " Damaged.");

        notice().reportOnce("Lost.");

        assertThat(notice().recent()).isEmpty();

        notice().report("Damaged.");
        notice().reportOnce("Lost.");

        assertThat(notice().recent()).contains("Damaged.");
    }
}
