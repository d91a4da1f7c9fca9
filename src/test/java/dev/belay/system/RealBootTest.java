package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the Debian package on an emulated host with systemd, kernel WireGuard and KVM. */
@Tag("packaging")
@Timeout(value = 60, unit = TimeUnit.MINUTES)
class RealBootTest {
    @TempDir private Path dir = Path.of("");

    /**
     * The checks are in real-boot.sh, which runs at each boot. Boot 2 follows a reboot, and boot 3
     * follows a power cut.
     */
    @Test
    void encryptedClusterRecoversAfterRebootAndPowerCut() throws IOException {
        Script.assumeRelocatableJdk();
        var payload = dir.resolve("payload");
        Script.run(
                "env",
                "BELAY_PACKAGE_LEVEL=1",
                "../../belay",
                "package",
                "--only",
                "deb",
                "--out",
                payload.toString());
        Directories.delete(payload.resolve("stage"));
        Files.copy(Path.of("resources/real-boot.sh"), payload.resolve("run"));

        assertThat(bootAndCutPowerAfterLine("boot 2 passed"))
                .contains("boot 1 passed", "boot 2 passed");
        assertThat(bootAndCutPowerAfterLine("boot 3 passed")).contains("boot 3 passed");
    }

    private List<String> bootAndCutPowerAfterLine(String finalLine) throws IOException {
        var host =
                new ProcessBuilder("resources/emulated-host.sh", dir.toString())
                        .redirectErrorStream(true)
                        .start();
        // Kill the host if it hangs, because JUnit's timeout cannot interrupt a read from a pipe.
        CompletableFuture.delayedExecutor(30, TimeUnit.MINUTES).execute(host::destroyForcibly);
        var lines = new ArrayList<String>();
        try {
            var output = host.inputReader();
            for (var line = output.readLine(); line != null; line = output.readLine()) {
                System.out.println(line);
                lines.add(line);
                if (line.equals(finalLine)) {
                    break;
                }
            }
        } finally {
            host.destroyForcibly().onExit().join();
        }
        return lines;
    }
}
