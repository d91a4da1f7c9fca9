package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the fault scripts locally, with a shell function that only logs in place of nft. */
class MachineFaultsTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @Test
    void undoCancelsItsTimerAndLeavesOtherFaultsAlone(@TempDir Path dir) throws IOException {
        var log = dir.resolve("log");
        // A function always takes precedence, so the real nft cannot cut off this machine.
        var fakeNft =
                Files.writeString(
                        dir.resolve("nft.sh"),
                        "nft() { if [ $1 = -f ]; then cat; else echo \"$*\"; fi >>'%s'; }\n"
                                .formatted(log));
        var faults =
                new MachineFaults(
                        new RemoteShell(
                                List.of("sh", "-c", "cat \"$0\" - | \"$@\"", fakeNft.toString())));
        var undoFirst = faults.inject(FaultKind.PARTITION, "web", "alpha").orElseThrow();
        var undoSecond = faults.inject(FaultKind.PACKET_LOSS, "web", "alpha").orElseThrow();
        var tables = tablesIn(log);
        assertThat(tables).hasSize(2);
        await().atMost(TIMEOUT).until(() -> tables.stream().allMatch(MachineFaultsTest::hasTimer));
        Files.delete(log);

        undoFirst.run();

        await().atMost(TIMEOUT).until(() -> !hasTimer(tables.getFirst()));
        assertThat(log).hasContent("delete table inet " + tables.getFirst());
        assertThat(hasTimer(tables.getLast())).isTrue();

        undoSecond.run();

        await().atMost(TIMEOUT).until(() -> !hasTimer(tables.getLast()));
    }

    private static List<String> tablesIn(Path log) throws IOException {
        return Pattern.compile("belay_chaos\\w*")
                .matcher(Files.readString(log))
                .results()
                .map(MatchResult::group)
                .distinct()
                .toList();
    }

    private static boolean hasTimer(String table) {
        return ProcessHandle.allProcesses()
                .anyMatch(process -> process.info().commandLine().orElse("").contains(table));
    }
}
