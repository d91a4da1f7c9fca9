package dev.belay.qemu.guest;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class GuestCrashDetectorTest {
    private static final String PANIC =
            """
            [    1.893] Run /bin/false as init process\r
            [    1.901] Kernel panic - not syncing: Attempted to kill init! exitcode=0x00000100\r
            [    1.902] CPU: 0 PID: 1 Comm: false Not tainted 6.12\r
            [    1.903] Call Trace:\r
            [    1.930] Kernel Offset: disabled\r
            [    1.931] ---[ end Kernel panic - not syncing: Attempted to kill init! exitcode=0x00000100 ]---\r
            """;
    private static final String PANIC_REASON =
            "Kernel panic - not syncing: Attempted to kill init! exitcode=0x00000100";

    @TempDir private Path directory;
    private final AtomicLong nowNanos = new AtomicLong(-5);
    private Path consoleLog;
    private GuestCrashDetector detector;

    @BeforeEach
    void setUp() {
        consoleLog = directory.resolve("serial.log");
        detector = new GuestCrashDetector(consoleLog, nowNanos::get);
    }

    private void appendToConsole(String text) throws IOException {
        Files.writeString(consoleLog, text, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }

    private void simulateResets(int times) {
        for (var i = 0; i < times; i++) {
            detector.onReset();
        }
    }

    @Test
    void reportsNoProblemForEmptyConsole() throws IOException {
        assertThat(detector.findProblem()).isEmpty();
        appendToConsole("");
        assertThat(detector.findProblem()).isEmpty();
    }

    @Test
    void detectsKernelPanicAtEndOfConsole() throws IOException {
        appendToConsole("x".repeat(100_000) + "\n" + PANIC);

        assertThat(detector.findProblem().orElseThrow())
                .contains("halted")
                .endsWith(": " + PANIC_REASON);
    }

    @Test
    void ignoresPanicFollowedByMoreOutput() throws IOException {
        appendToConsole(PANIC + "root@web:~# dmesg\r\nall is well\r\nroot@web:~# \r\n");

        assertThat(detector.findProblem()).isEmpty();
    }

    @Test
    void truncatesAndSanitizesPanicMessage() throws IOException {
        appendToConsole(
                "\u001b[31m[ 1.0] Kernel panic - not syncing:\u0007 \u001b[0m" + "a".repeat(5000));

        assertThat(detector.findProblem().orElseThrow())
                .hasSizeLessThan(300)
                .contains("Kernel panic - not syncing: aaa")
                .doesNotContain("\u001b", "\u0007");
    }

    @Test
    void detectsRebootLoop() throws IOException {
        appendToConsole(PANIC);
        simulateResets(GuestCrashDetector.MIN_RESETS_IN_LOOP - 1);
        appendToConsole("booting\n");
        assertThat(detector.findProblem())
                .as("a few reboots are normal during installation")
                .isEmpty();

        appendToConsole(PANIC + "[    1.932] Rebooting in 1 seconds..\r\n");
        simulateResets(1);
        appendToConsole("booting\n");
        assertThat(detector.findProblem().orElseThrow())
                .contains("reboot loop")
                .endsWith(": " + PANIC_REASON);

        nowNanos.addAndGet(GuestCrashDetector.REBOOT_LOOP_WINDOW.toNanos());
        assertThat(detector.findProblem()).as("no reboot within the window").isEmpty();
    }

    @Test
    void stripsC1AndBidiControlCharacters() throws IOException {
        appendToConsole(
                "Kernel panic - not syncing: \u009b31mred\u009b \u0085\u202eback\u202c \u2066x\u2069");

        assertThat(detector.findProblem().orElseThrow())
                .endsWith("Kernel panic - not syncing: red back x");
    }

    /**
     * If the problem were cleared between reboots, the cluster log would get two events every few
     * minutes.
     */
    @Test
    void reportsSlowRebootLoopAsOneContinuousProblem() {
        var interval = Duration.ofSeconds(90);
        simulateResets(1);
        for (var i = 1; i < GuestCrashDetector.MIN_RESETS_IN_LOOP; i++) {
            nowNanos.addAndGet(interval.toNanos());
            simulateResets(1);
        }
        var firstReport = detector.findProblem();
        assertThat(firstReport).isPresent();

        for (var i = 0; i < 10; i++) {
            nowNanos.addAndGet(interval.toNanos() - 1);
            assertThat(detector.findProblem()).isEqualTo(firstReport);
            nowNanos.incrementAndGet();
            simulateResets(1);
        }
        nowNanos.addAndGet(GuestCrashDetector.REBOOT_LOOP_WINDOW.toNanos());
        assertThat(detector.findProblem()).isEmpty();
    }

    /** Each change to the problem's description would add an event to the cluster log. */
    @Test
    void keepsProblemTextStableDuringRebootLoop() throws IOException {
        simulateResets(GuestCrashDetector.MIN_RESETS_IN_LOOP);
        var firstReport = detector.findProblem();
        appendToConsole("something else\n");
        simulateResets(1);

        assertThat(firstReport).isPresent();
        assertThat(detector.findProblem()).isEqualTo(firstReport);
    }

    /**
     * A lockstep secondary clears its detector, because a checkpoint overwrites the guest's state
     * and makes earlier crashes irrelevant.
     */
    @Test
    void forgetsPanicAndRebootLoopWhenCleared() throws IOException {
        appendToConsole(PANIC);
        simulateResets(GuestCrashDetector.MIN_RESETS_IN_LOOP);
        assertThat(detector.findProblem()).isPresent();

        detector.clear();
        assertThat(detector.findProblem()).isEmpty();

        appendToConsole(PANIC);
        assertThat(detector.findProblem()).get().asString().contains("halted");
    }
}
