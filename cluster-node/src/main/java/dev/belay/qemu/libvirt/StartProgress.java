package dev.belay.qemu.libvirt;

import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** Waits for a start as long as QEMU is allocating the guest's memory. Blocks. */
final class StartProgress {
    private static final Pattern MEMORY_FIELD = Pattern.compile("(?:VmRSS|HugetlbPages):\\s+(\\d+) kB");
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private StartProgress() {}

    /** Runs the call, and interrupts it once {@code allocatedMemory} has not grown for the limit. */
    static Tool.Result await(Supplier<Tool.Result> call, LongSupplier allocatedMemory, Duration stallTimeout) {
        var result = new CompletableFuture<Tool.Result>();
        var thread =
                Thread.ofVirtual().name("virsh-create").start(() -> result.complete(call.get()));
        long maxAllocated = 0;
        var lastGrowthNanos = TimeMark.now();
        try {
            while (!thread.join(POLL_INTERVAL)) {
                long currentAllocated = allocatedMemory.getAsLong();
                if (currentAllocated > maxAllocated) {
                    maxAllocated = currentAllocated;
                    lastGrowthNanos = TimeMark.now();
                } else if (lastGrowthNanos.isOlderThan(stallTimeout)) {
                    thread.interrupt();
                }
            }
        } catch (InterruptedException _) {
            thread.interrupt();
            Thread.currentThread().interrupt();
        }
        return result.getNow(new Tool.Result(-1, "virsh was interrupted"));
    }

    /** Returns the memory of the process in this PID file, or 0 while there is none. */
    static long allocatedKiB(Path pidFile) {
        try {
            var status =
                    Files.readString(Path.of("/proc", Files.readString(pidFile).strip(), "status"));
            return MEMORY_FIELD.matcher(status)
                    .results()
                    .mapToLong(match -> Long.parseLong(match.group(1)))
                    .sum();
        } catch (IOException _) {
            return 0;
        }
    }
}
