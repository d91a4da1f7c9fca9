package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LabGuestsTest {
    @ParameterizedTest
    @CsvSource({
        "env LD_PRELOAD=seek.so /bin/leash --, false",
        "/bin/leash --, false",
        "/bin/sh, false",
        "/lib/ld-linux-x86-64.so.2, true",
        "'', true"
    })
    void distinguishesQemuFromItsLaunchers(String launcher, boolean isQemu) {
        assertThat(
                        LabGuests.isQemu(
                                (launcher + " /bin/qemu-system-x86_64 -name guest=web").strip()))
                .isEqualTo(isQemu);
    }
}
