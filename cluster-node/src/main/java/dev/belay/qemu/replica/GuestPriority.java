package dev.belay.qemu.replica;

import dev.belay.qemu.host.Autogroup;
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
 * How much of the processor a QEMU and its storage daemon get beside others. All have the same,
 * less than the node, but for those of a guest that goes on alone: its clients wait, and guests
 * that have much to do must not hold it up. Best effort, and quick.
 */
public final class GuestPriority {
    private static final Logger log = LoggerFactory.getLogger(GuestPriority.class);

    /** Less than the node: many may go on alone at once, and it must not look dead then. */
    private static final int BOOSTED_NICE = -10;

    private static final int DEFAULT_NICE = 0;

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

    public static void reset(Replica replica) {
        setNice(replica, DEFAULT_NICE);
    }

    private static void setNice(Replica replica, int nice) {
        var manifest = replica.manifest();
        // QEMU waits for its disks, too.
        Stream.of(manifest.qemu(), manifest.storage())
                .flatMap(Optional::stream)
                .map(Manifest.WatchedProcess::program)
                .filter(ProcessId::isAlive)
                .forEach(program -> setNice(program.pid(), nice));
    }

    /**
     * The one counts between sessions, the other inside of a control group. Each program has a
     * session of its own.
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
