package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link ReplicasContract} on each hypervisor. */
@Timeout(value = 35, unit = TimeUnit.MINUTES)
class ReplicasContractTest {
    @TempDir private Path dir;

    @Test
    @Tag("libvirt")
    void contractHoldsOnBundledQemu() throws IOException {
        runContract("own");
    }

    @Test
    @Tag("libvirt")
    void contractHoldsOnLibvirt() throws IOException {
        // The shell remains PID 1 of the new namespace, so that it reaps daemons that exit.
        runContract(
                "qemu",
                "unshare",
                "--pid",
                "--fork",
                "--kill-child",
                "--mount-proc",
                "sh",
                "-c",
                "\"$@\"; exit",
                "sh",
                "../src/test/resources/libvirt-host.sh",
                dir + "/host");
    }

    @Test
    @Tag("xen")
    void contractHoldsOnXen() throws IOException {
        runContract("xen", "../src/test/resources/xen-host.sh", dir.toString());
    }

    /**
     * Runs the contract in a new JVM.
     *
     * @param hypervisor "own" for Belay's bundled QEMU, or the libvirt driver "qemu" or "xen"
     * @param hostCommand a command that sets up the host and then runs the JVM
     */
    private static void runContract(String hypervisor, String... hostCommand) throws IOException {
        var builder = new ProcessBuilder(hostCommand).redirectErrorStream(true);
        builder.command()
                .addAll(
                        List.of(
                                System.getProperty("java.home") + "/bin/java",
                                "-XX:+UseSerialGC",
                                "-XX:TieredStopAtLevel=1",
                                "--enable-native-access=ALL-UNNAMED",
                                ReplicasContract.class.getName(),
                                hypervisor));
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        var process = builder.start();
        // Kill the process if it hangs, because JUnit's timeout cannot interrupt a read from a
        // pipe.
        CompletableFuture.delayedExecutor(30, TimeUnit.MINUTES).execute(process::destroyForcibly);
        assertThat(process.inputReader().lines().peek(System.out::println).toList())
                .contains(ReplicasContract.SUCCESS_MESSAGE);
    }
}
