package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.judge.HistoryChecker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FailureTimelineTest {
    private static final Instant START = Instant.parse("2026-05-04T10:00:00Z");

    @TempDir private Path directory;

    private static String logTimestamp(long millis) {
        return DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSS")
                .format(LocalDateTime.ofInstant(START.plusMillis(millis), ZoneId.systemDefault()));
    }

    /**
     * Each history line starts with its time in nanoseconds. Alpha's clock is ahead from the
     * fault's "begin" line until its "off" line.
     */
    @Test
    void sortsEntriesAndCorrectsShiftedClocks() throws IOException {
        Files.writeString(
                directory.resolve(ChaosRun.HISTORY_FILE),
                """
                0 chaos seed number=1 wall=%s
                1000000 api claim vm=db level=RESTART protection=PROTECTED
                2000000 chaos begin id=1 kind=clock-ahead on=alpha role=primary about=db
                3000000 api claim vm=db level=RESTART protection=PROTECTED
                6000000 chaos off id=1
                9000000 api claim vm=db level=RESTART protection=DEGRADED
                """
                        .formatted(START));
        Files.writeString(
                directory.resolve("alpha.log"),
                "%s INFO hello\n%s WARN what time is it?\n\tat dev.belay.Clock\n"
                        .formatted(
                                logTimestamp(0),
                                logTimestamp(
                                        LabCluster.CLOCK_JUMP
                                                .plus(Duration.ofMillis(4))
                                                .toMillis())));

        FailureTimeline.write(
                directory, HistoryChecker.check(directory.resolve(ChaosRun.HISTORY_FILE)));

        assertThat(Files.readAllLines(directory.resolve(FailureTimeline.FILE_NAME)))
                .map(line -> line.substring("10:00:00.".length()).replaceAll(" +", " "))
                .containsExactly(
                        "000 alpha INFO hello",
                        "001 api vm=db level=RESTART protection=PROTECTED",
                        "002 chaos begin id=1 kind=clock-ahead on=alpha role=primary about=db",
                        "004 alpha WARN what time is it?",
                        "006 chaos off id=1",
                        "009 api vm=db level=RESTART protection=DEGRADED");
    }
}
