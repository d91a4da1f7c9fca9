package dev.belay.qemu.replica;

import dev.belay.os.ProcessId;
import dev.belay.qemu.host.Autogroup;
import dev.belay.qemu.runtime.Manifest;
import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets the CPU priority of a VM's QEMU and storage daemon. All VMs normally have the same priority,
 * which is lower than Belay's own. A replicated VM gets a higher priority during a failover or a
 * migration's pause, because its clients are waiting and other busy guests must not delay it. The
 * methods return quickly and ignore failures.
 */
public final class GuestPriority {
    private static final Logger log = LoggerFactory.getLogger(GuestPriority.class);

    /**
     * Even the boosted priority is lower than Belay's own, because Belay must stay responsive when
     * many VMs fail over at once.
     */
    private static final int BOOSTED_NICE = -10;

    private static final int DEFAULT_NICE = 0;
    private static final int BACKGROUND_NICE = 10;

    private static final int PRIO_PGRP = 1;
    private static final MethodHandle SETPRIORITY =
            Linker.nativeLinker()
                    .downcallHandle(
                            Linker.nativeLinker().defaultLookup().findOrThrow("setpriority"),
                            FunctionDescriptor.of(
                                    ValueLayout.JAVA_INT,
                                    ValueLayout.JAVA_INT,
                                    ValueLayout.JAVA_INT,
                                    ValueLayout.JAVA_INT));

    private GuestPriority() {}

    public static void boost(Replica replica) {
        setNice(replica, BOOSTED_NICE);
    }

    /** Boosts a process that leads its own session. */
    public static void boost(long pid) {
        setNice(pid, BOOSTED_NICE);
    }

    /** Lets every VM go before a process that leads its own session. */
    public static void lower(long pid) {
        setNice(pid, BACKGROUND_NICE);
    }

    public static void reset(Replica replica) {
        setNice(replica, DEFAULT_NICE);
    }

    private static void setNice(Replica replica, int nice) {
        var manifest = replica.manifest();
        // The storage daemon is included because QEMU waits for it.
        Stream.of(manifest.qemu(), manifest.storage())
                .flatMap(Optional::stream)
                .map(Manifest.WatchedProcess::program)
                .filter(ProcessId::isAlive)
                .forEach(program -> setNice(program.pid(), nice));
    }

    /**
     * Sets two nice values. The autogroup's value ranks sessions against each other, and the
     * process group's value applies within a cgroup. Each program runs in its own session, so it
     * shares neither its autogroup nor its process group with another VM.
     */
    private static void setNice(long pid, int nice) {
        try {
            Autogroup.setNice(Path.of("/proc", Long.toString(pid), "autogroup"), nice);
        } catch (IOException e) {
            log.debug("Could not set the autogroup priority of process {}", pid, e);
        }
        try {
            var _ = (int) SETPRIORITY.invokeExact(PRIO_PGRP, (int) pid, nice);
        } catch (Throwable e) {
            throw new AssertionError("Unexpected exception from setpriority", e);
        }
    }
}
