package dev.belay.qemu.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.qemu.SettingsWithoutQemu;
import dev.belay.qemu.TestProgram;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.watchdog.Watchdog;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Simulates a machine so busy that the lease deadline passes before the watchdog has started. */
class SlowWatchdogStartTest {
    /**
     * A fake of the watchdog program {@code belay-leash}. It accepts only the lease deadline 3,
     * which the third start attempt uses. It reports any other deadline as expired.
     */
    private static final String FAKE_WATCHDOG =
            """
            #!/bin/sh
            while [ "$1" != -- ]; do
              case $1 in --status) status=$2;; --deadline) deadline=$2;; esac
              shift
            done
            [ "$deadline" = 3 ] || { echo "belay-leash: the deadline is over: $deadline" >&2; exit 1; }
            printf 'leash=%s\\nchild=%s\\nstart=7\\nstate=running\\n' $$ $$ >"$status"
            """;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    /** Each start attempt gets the next deadline: 1, 2, 3. After that, the lease is lost. */
    private final AtomicLong leaseDeadline = new AtomicLong();

    private Manifest.WatchedProcess startWatchdog() throws IOException {
        var settings = SettingsWithoutQemu.create(dir, Optional.empty());
        TestProgram.writeScript(settings.watchdog(), FAKE_WATCHDOG);
        var files = ReplicaFiles.of(dir, new VmName("web"), new Epoch(7));
        Files.createDirectories(files.dir());
        return Watchdog.start(
                settings,
                files,
                Role.QEMU,
                () -> {
                    if (leaseDeadline.incrementAndGet() > 3) {
                        throw new HypervisorException("no lease", true);
                    }
                    return leaseDeadline.get();
                },
                List.of(),
                List.of("qemu"));
    }

    @Test
    void retriesStartWithLatestLeaseDeadline() throws IOException {
        assertThat(startWatchdog().program().startTicks()).isEqualTo(7);
        assertThat(leaseDeadline).hasValue(3);
    }

    @Test
    void startFailsWithoutLease() {
        leaseDeadline.set(3);

        assertThatThrownBy(this::startWatchdog).hasMessage("no lease");
    }
}
