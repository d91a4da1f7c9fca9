package dev.belay.qemu.replica;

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

class GuestTroubleTest {
    private static final String PANIC =
            """
            [    1.893] Run /bin/false as init process\r
            [    1.901] Kernel panic - not syncing: Attempted to kill init! exitcode=0x00000100\r
            [    1.902] CPU: 0 PID: 1 Comm: false Not tainted 6.12\r
            [    1.903] Call Trace:\r
            [    1.930] Kernel Offset: disabled\r
            [    1.931] ---[ end Kernel panic - not syncing: Attempted to kill init! exitcode=0x00000100 ]---\r
            """;
    private static final String WHY =
            "Kernel panic - not syncing: Attempted to kill init! exitcode=0x00000100";

    @TempDir private Path folder;
    private final AtomicLong now = new AtomicLong(-5);
    private Path console;
    private GuestTrouble trouble;

    @BeforeEach
    void aGuestBegins() {
        console = folder.resolve("serial.log");
        trouble = new GuestTrouble(console, now::get);
    }

    private void says(String text) throws IOException {
        Files.writeString(console, text, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }

    private void resets(int times) {
        for (var k = 0; k < times; k++) {
            trouble.reset();
        }
    }

    @Test
    void oneThatSaysNothingIsWell() throws IOException {
        assertThat(trouble.now()).isEmpty();
        says("");
        assertThat(trouble.now()).isEmpty();
    }

    @Test
    void aKernelThatPanickedSaysSoLast() throws IOException {
        says("x".repeat(100_000) + "\n" + PANIC);

        assertThat(trouble.now().orElseThrow()).contains("halted").endsWith(": " + WHY);
    }

    @Test
    void whoGoesOnToSpeakIsAlive() throws IOException {
        says(PANIC + "root@web:~# dmesg\r\nall is well\r\nroot@web:~# \r\n");

        assertThat(trouble.now()).isEmpty();
    }

    @Test
    void whatItSaysStaysText() throws IOException {
        says("\u001b[31m[ 1.0] Kernel panic - not syncing:\u0007 \u001b[0m" + "a".repeat(5000));

        assertThat(trouble.now().orElseThrow())
                .hasSizeLessThan(300)
                .contains("Kernel panic - not syncing: aaa")
                .doesNotContain("\u001b", "\u0007");
    }

    @Test
    void oneThatRestartsItselfAgainAndAgainGetsNowhere() throws IOException {
        says(PANIC);
        resets(GuestTrouble.OFTEN - 1);
        says("booting\n");
        assertThat(trouble.now()).as("an installer does").isEmpty();

        says(PANIC + "[    1.932] Rebooting in 1 seconds..\r\n");
        resets(1);
        says("booting\n");
        assertThat(trouble.now().orElseThrow()).contains("reboot loop").endsWith(": " + WHY);

        now.addAndGet(GuestTrouble.WITHIN.toNanos());
        assertThat(trouble.now()).as("it has not for a while").isEmpty();
    }

    @Test
    void nothingItSaysSteersATerminal() throws IOException {
        says("Kernel panic - not syncing: \u009b31mred\u009b \u0085\u202eback\u202c \u2066x\u2069");

        assertThat(trouble.now().orElseThrow()).endsWith("Kernel panic - not syncing: red back x");
    }

    /** Or the journal would have its end and its beginning every few minutes. */
    @Test
    void slowRestartsAreOneTrouble() {
        var every = Duration.ofSeconds(90);
        resets(1);
        for (var k = 1; k < GuestTrouble.OFTEN; k++) {
            now.addAndGet(every.toNanos());
            resets(1);
        }
        var told = trouble.now();
        assertThat(told).isPresent();

        for (var k = 0; k < 10; k++) {
            now.addAndGet(every.toNanos() - 1);
            assertThat(trouble.now()).isEqualTo(told);
            now.incrementAndGet();
            resets(1);
        }
        now.addAndGet(GuestTrouble.WITHIN.toNanos());
        assertThat(trouble.now()).isEmpty();
    }

    /** Or each restart would be an event. */
    @Test
    void oneTroubleIsToldInTheSameWords() throws IOException {
        resets(GuestTrouble.OFTEN);
        var told = trouble.now();
        says("something else\n");
        resets(1);

        assertThat(told).isPresent();
        assertThat(trouble.now()).isEqualTo(told);
    }

    @Test
    void aCheckpointDiscardsWhatOnlyTheSecondaryDid() throws IOException {
        says(PANIC);
        resets(GuestTrouble.OFTEN);
        assertThat(trouble.now()).isPresent();

        trouble.forget();
        assertThat(trouble.now()).isEmpty();

        says(PANIC);
        assertThat(trouble.now()).get().asString().contains("halted");
    }
}
