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

/**
 * Blocks while libvirt starts a VM, extending the timeout as long as QEMU is still allocating guest
 * memory.
 */
final class LibvirtStartWaiter {
    private static final Pattern MEMORY_FIELD =
            Pattern.compile("(?:VmRSS|HugetlbPages):\\s+(\\d+) kB");
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private LibvirtStartWaiter() {}

    /**
     * Runs {@code startCall}, and interrupts it once {@code allocatedMemory} has not grown for
     * {@code stallTimeout}.
     */
    static Tool.Result await(
            Supplier<Tool.Result> startCall, LongSupplier allocatedMemory, Duration stallTimeout) {
        var result = new CompletableFuture<Tool.Result>();
        var thread =
                Thread.ofVirtual()
                        .name("virsh-create")
                        .start(() -> result.complete(startCall.get()));
        long maxAllocated = 0;
        var lastGrowthAt = TimeMark.now();
        try {
            while (!thread.join(POLL_INTERVAL)) {
                long currentAllocated = allocatedMemory.getAsLong();
                if (currentAllocated > maxAllocated) {
                    maxAllocated = currentAllocated;
                    lastGrowthAt = TimeMark.now();
                } else if (lastGrowthAt.isOlderThan(stallTimeout)) {
                    thread.interrupt();
                }
            }
        } catch (InterruptedException _) {
            thread.interrupt();
            Thread.currentThread().interrupt();
        }
        return result.getNow(new Tool.Result(-1, "virsh was interrupted"));
    }

    /**
     * Returns the memory use of the process that {@code pidFile} identifies, or 0 if there is no
     * such process.
     */
    static long allocatedKiB(Path pidFile) {
        try {
            var status =
                    Files.readString(Path.of("/proc", Files.readString(pidFile).strip(), "status"));
            return MEMORY_FIELD
                    .matcher(status)
                    .results()
                    .mapToLong(match -> Long.parseLong(match.group(1)))
                    .sum();
        } catch (IOException _) {
            return 0;
        }
    }
}
