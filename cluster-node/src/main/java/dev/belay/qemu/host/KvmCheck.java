package dev.belay.qemu.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Tests KVM by booting a small Linux guest that ships with Belay. Opening /dev/kvm is not a
 * sufficient test: under nested virtualization, QEMU sometimes starts but cannot run an ordinary
 * guest.
 */
public record KvmCheck(Path qemu, Path kernel, Path initrd) {
    public static final Path DEVICE = Path.of("/dev/kvm");

    private static final String READY_MARKER = "BELAY-GUEST READY";
    private static final Pattern KVM_ERROR =
            Pattern.compile("(KVM internal error|KVM: entry failed|error: kvm run failed).*");

    /**
     * This limit counts CPU time rather than elapsed time, so that a busy server does not fail the
     * check. A whole boot takes less CPU time than this, even under emulation.
     */
    private static final Duration MAX_CPU_TIME_WITHOUT_OUTPUT = Duration.ofSeconds(5);

    private static final Duration BOOT_TIMEOUT = Duration.ofSeconds(60);

    /**
     * A failed boot.
     *
     * @param provesKvmIsBroken false if a lack of memory or CPU time may be the cause
     */
    public record Failure(String reason, boolean provesKvmIsBroken) {}

    public static boolean canOpenDevice() {
        try (var _ = FileChannel.open(DEVICE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Returns a check, or empty if QEMU or the test guest is not installed. Belay's start script
     * passes the guest's paths in environment variables.
     */
    public static Optional<KvmCheck> of(Path qemu) {
        var kernel = Path.of(System.getenv().getOrDefault("BELAY_GUEST_KERNEL", ""));
        var initrd = Path.of(System.getenv().getOrDefault("BELAY_GUEST_INITRD", ""));
        return Stream.of(qemu, kernel, initrd).allMatch(Files::isRegularFile)
                ? Optional.of(new KvmCheck(qemu, kernel, initrd))
                : Optional.empty();
    }

    /**
     * Boots the guest and returns the failure if the boot fails. This method blocks for several
     * seconds.
     */
    public Optional<Failure> bootAndFindFailure() {
        // timeout(1) terminates a stuck guest even if this process is killed.
        var command =
                new ArrayList<>(
                        List.of(
                                "timeout",
                                Long.toString(BOOT_TIMEOUT.toSeconds()),
                                qemu.toString()));
        command.addAll(
                List.of(
                        "-accel kvm -m 128 -nodefaults -no-user-config -display none -no-reboot -serial stdio"
                                .split(" ")));
        command.addAll(
                List.of(
                        "-kernel",
                        kernel.toString(),
                        "-initrd",
                        initrd.toString(),
                        "-append",
                        "console=ttyS0 earlyprintk=serial loglevel=6 panic=-1 no_timer_check cryptomgr.notests"));
        try {
            var process = Tool.of(command).spawn();
            try {
                return awaitBoot(process)
                        .map(failure ->
                                new Failure(
                                        "/dev/kvm opens, but cannot run the test guest (%s)"
                                                .formatted(failure.reason()),
                                        failure.provesKvmIsBroken()));
            } finally {
                process.descendants().forEach(ProcessHandle::destroyForcibly);
                process.destroy();
            }
        } catch (IOException e) {
            throw new HypervisorException("Cannot test KVM: " + e.getMessage(), true);
        }
    }

    /** Returns the reason why the boot failed, or empty if it succeeded. */
    private static Optional<Failure> awaitBoot(Process process) throws IOException {
        var stream = process.getInputStream();
        var output = new StringBuilder();
        var cpuTimeAtLastOutput = Duration.ZERO;
        var startedAt = TimeMark.now();
        while (Await.sleepMillis(100)) {
            boolean hasExited = !process.isAlive();
            var cpuTime =
                    process.children()
                            .flatMap(child -> child.info().totalCpuDuration().stream())
                            .reduce(Duration.ZERO, Duration::plus);
            if (stream.available() > 0) {
                output.append(new String(stream.readNBytes(stream.available()), UTF_8));
                cpuTimeAtLastOutput = cpuTime;
            }
            var kvmError = KVM_ERROR.matcher(output);
            if (output.indexOf(READY_MARKER) >= 0) {
                return Optional.empty();
            } else if (kvmError.find()) {
                return Optional.of(new Failure(kvmError.group(), true));
            } else if (startedAt.isOlderThan(BOOT_TIMEOUT)) {
                return Optional.of(
                        new Failure(
                                "it did not boot within %d s".formatted(BOOT_TIMEOUT.toSeconds()),
                                false));
            } else if (hasExited) {
                return Optional.of(
                        new Failure(
                                "QEMU exited: "
                                        + output.toString()
                                                .strip()
                                                .lines()
                                                .reduce("no output", (_, last) -> last),
                                false));
            } else if (cpuTime.minus(cpuTimeAtLastOutput).compareTo(MAX_CPU_TIME_WITHOUT_OUTPUT)
                    > 0) {
                return Optional.of(
                        new Failure(
                                "it made no progress in %d s of CPU time"
                                        .formatted(MAX_CPU_TIME_WITHOUT_OUTPUT.toSeconds()),
                                true));
            }
        }
        throw new InterruptedIOException("interrupted");
    }
}
