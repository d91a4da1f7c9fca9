package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs {@code deployment/leash/test.sh}, which has a test function for each guarantee of the
 * watchdog program.
 */
@Tag("failover")
@Tag("smoke")
class WatchdogProgramTest {
    @Test
    void passesShellTestSuite() {
        var script = Path.of("../deployment/leash/test.sh").toAbsolutePath().normalize();
        var result = Tool.run(Duration.ofMinutes(2), List.of(script.toString()));
        assertThat(result.isSuccess()).as(result.errorMessage() + result.output()).isTrue();
    }
}
