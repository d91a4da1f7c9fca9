package dev.belay.lab;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Finds and signals all processes in the network namespace of a {@link Lab} node. These include the
 * QEMU, watchdog and storage processes, which outlive the node's JVM.
 */
record NodeProcesses(String namespace) {
    private static final Path NETNS_DIRECTORY = Path.of("/run/netns");
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final int MAX_EXIT_POLLS = 20;

    /**
     * An entry of the process table.
     *
     * @param state the kernel's state letter, such as R, S, D or T (stopped)
     * @param startTimeTicks the start time, in 10 ms ticks since boot
     * @param commandLine the arguments, separated by spaces
     */
    record ProcessInfo(long pid, char state, long startTimeTicks, String commandLine) {
        boolean isStopped() {
            return state == 'T' || state == 't';
        }

        /**
         * Returns whether this is the daemon that encrypts cluster traffic when the kernel lacks
         * WireGuard.
         */
        boolean isTunnelDaemon() {
            return commandLine.endsWith(" belay0");
        }
    }

    boolean namespaceExists() {
        return Files.exists(NETNS_DIRECTORY.resolve(namespace));
    }

    static List<String> namespaces() {
        if (!Files.isDirectory(NETNS_DIRECTORY)) {
            return List.of();
        }
        try (var entries = Files.list(NETNS_DIRECTORY)) {
            return entries.map(path -> String.valueOf(path.getFileName())).sorted().toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    List<ProcessInfo> listProcesses() {
        var namespaceLink = namespaceLink();
        var processes = new ArrayList<ProcessInfo>();
        if (namespaceLink.isEmpty()) {
            return processes;
        }
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(Path.of("/proc"), "[1-9]*")) {
            for (var procDirectory : entries) {
                addIfInNamespace(procDirectory, namespaceLink, processes);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return processes;
    }

    private static void addIfInNamespace(
            Path procDirectory, String namespaceLink, List<ProcessInfo> processes) {
        try {
            if (!Files.readSymbolicLink(procDirectory.resolve("ns/net"))
                    .toString()
                    .equals(namespaceLink)) {
                return;
            }
            var stat = Files.readString(procDirectory.resolve("stat"), ISO_8859_1);
            // The program name is in parentheses, and may itself contain spaces and parentheses.
            var fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
            var state = fields[0].charAt(0);
            if (state == 'Z' || state == 'X') {
                return;
            }
            var commandLine =
                    Files.readString(procDirectory.resolve("cmdline"), ISO_8859_1)
                            .replace('\0', ' ')
                            .strip();
            processes.add(
                    new ProcessInfo(
                            Long.parseLong(String.valueOf(procDirectory.getFileName())),
                            state,
                            Long.parseLong(fields[19]),
                            commandLine));
        } catch (IOException e) {
            // The process exited in the meantime.
        }
    }

    /**
     * Returns the target of /proc/PID/ns/net for this namespace, or "" if the namespace does not
     * exist.
     */
    private String namespaceLink() {
        var path = NETNS_DIRECTORY.resolve(namespace);
        try {
            return "net:[" + Files.getAttribute(path, "unix:ino") + "]";
        } catch (NoSuchFileException e) {
            return "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Injected faults skip the tunnel daemon, because it replaces the WireGuard kernel module,
     * which signals would not affect.
     */
    private List<ProcessInfo> allExceptTunnelDaemon() {
        return listProcesses().stream().filter(process -> !process.isTunnelDaemon()).toList();
    }

    boolean contains(long pid) {
        return listProcesses().stream().anyMatch(process -> process.pid == pid);
    }

    /**
     * Kills all processes except the tunnel daemon, and waits for them to exit.
     *
     * @return the time just before the first signal
     */
    Instant killAllExceptTunnelDaemon() {
        return killAll(allExceptTunnelDaemon(), process -> !process.isTunnelDaemon(), () -> {});
    }

    /**
     * Kills all processes, and waits for them to exit.
     *
     * @param afterSignal runs after the signals are sent and before the wait
     */
    Instant killAll(Runnable afterSignal) {
        return killAll(listProcesses(), _ -> true, afterSignal);
    }

    private Instant killAll(
            List<ProcessInfo> processes, Predicate<ProcessInfo> filter, Runnable afterSignal) {
        var pids = processes.stream().map(ProcessInfo::pid).toList();
        var killedAt = Instant.now();
        signal("KILL", pids);
        afterSignal.run();
        // Poll the known PIDs first. Scanning /proc is expensive, and would distort measured
        // failover times.
        for (var i = 0; i < MAX_EXIT_POLLS && isAnyAlive(pids); i++) {
            Shell.sleep(10);
        }
        signalUntilNoneMatch("killed", "KILL", filter);
        return killedAt;
    }

    private static boolean isAnyAlive(List<Long> pids) {
        return pids.stream()
                .anyMatch(pid -> ProcessHandle.of(pid).filter(ProcessHandle::isAlive).isPresent());
    }

    /**
     * Sends SIGSTOP to all processes except the tunnel daemon, and waits until they have stopped.
     */
    void pause() {
        signalUntilNoneMatch(
                "stopped", "STOP", process -> !process.isStopped() && !process.isTunnelDaemon());
    }

    void pause(long pid) {
        signalUntilNoneMatch(
                "stopped", "STOP", process -> process.pid == pid && !process.isStopped());
    }

    void resume(long pid) {
        signalUntilNoneMatch(
                "resumed", "CONT", process -> process.pid == pid && process.isStopped());
    }

    void resume() {
        signalUntilNoneMatch("resumed", "CONT", ProcessInfo::isStopped);
    }

    /** Kills one process, and waits for it to exit. */
    void kill(long pid) {
        signalUntilNoneMatch("killed", "KILL", process -> process.pid == pid);
    }

    private void signalUntilNoneMatch(
            String targetState, String signal, Predicate<ProcessInfo> filter) {
        var deadline = TimeMark.after(TIMEOUT);
        while (true) {
            var remaining = listProcesses().stream().filter(filter).map(ProcessInfo::pid).toList();
            if (remaining.isEmpty()) {
                return;
            }
            if (deadline.hasPassed()) {
                throw new LabException(
                        "processes in "
                                + namespace
                                + " cannot be "
                                + targetState
                                + ": "
                                + remaining);
            }
            signal(signal, remaining);
            Shell.sleep(5);
        }
    }

    private static void signal(String signal, List<Long> pids) {
        if (signal.equals("KILL")) {
            // Kill directly, because starting a shell would delay the signals.
            pids.forEach(pid -> ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly));
            return;
        }
        var args = new ArrayList<String>(List.of("-c", "kill -s \"$0\" \"$@\"", signal));
        pids.forEach(pid -> args.add(Long.toString(pid)));
        args.addFirst("sh");
        // Ignore failures: a process may have exited, and the caller checks again.
        Shell.tryRun("", args.toArray(String[]::new));
    }
}
