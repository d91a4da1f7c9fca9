package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.judge.Judge;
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

/** What somebody reads who wants to know why a promise was broken. */
class ChronicleTest {
    private static final Instant BEGAN = Instant.parse("2026-05-04T10:00:00Z");

    @TempDir private Path folder;

    /** As a node writes it. */
    private static String logged(long millis) {
        return DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSS")
                .format(LocalDateTime.ofInstant(BEGAN.plusMillis(millis), ZoneId.systemDefault()));
    }

    @Test
    void allIsInItsOrderAlsoWhatANodeWithAWrongClockSaid() throws IOException {
        Files.writeString(
                folder.resolve(ChaosRun.HISTORY),
                """
                0 chaos seed number=1 wall=%s
                1000000 api claim vm=db level=RESTART protection=PROTECTED
                2000000 chaos begin id=1 kind=clock-ahead on=alpha role=primary about=db
                3000000 api claim vm=db level=RESTART protection=PROTECTED
                6000000 chaos off id=1
                9000000 api claim vm=db level=RESTART protection=DEGRADED
                """
                        .formatted(BEGAN));
        Files.writeString(
                folder.resolve("alpha.log"),
                "%s INFO hello\n%s WARN what time is it?\n\tat dev.belay.Clock\n"
                        .formatted(
                                logged(0),
                                logged(LabCluster.JUMP.plus(Duration.ofMillis(4)).toMillis())));

        Chronicle.write(folder, Judge.judge(folder.resolve(ChaosRun.HISTORY)));

        assertThat(Files.readAllLines(folder.resolve(Chronicle.FILE)))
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
