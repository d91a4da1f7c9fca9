package dev.belay.lab;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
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
 * The processes of one node: all that are in its network namespace, whoever started them. QEMUs,
 * leashes and storage daemons outlive the node's JVM, but do not leave that namespace.
 */
record NodeProcesses(String namespace) {
    private static final Path NETNS_DIRECTORY = Path.of("/run/netns");
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final int MAX_EXIT_POLLS = 20;

    /**
     * A process.
     *
     * @param state as the kernel's one letter says: R, S, D, T (stopped), …
     * @param startTimeTicks clock ticks (10 ms) from the machine's boot to its start
     * @param commandLine words separated by blanks
     */
    record ProcessInfo(long pid, char state, long startTimeTicks, String commandLine) {
        boolean isStopped() {
            return state == 'T' || state == 't';
        }

        /** Whether it encrypts the node's tunnel, where this machine's kernel cannot. */
        boolean isTunnelDaemon() {
            return commandLine.endsWith(" belay0");
        }
    }

    /** Whether the namespace is there at all. */
    boolean namespaceExists() {
        return Files.exists(NETNS_DIRECTORY.resolve(namespace));
    }

    /** Namespaces of this machine by name. */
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

    List<ProcessInfo> all() {
        var link = namespaceLink();
        var processes = new ArrayList<ProcessInfo>();
        if (link.isEmpty()) {
            return processes;
        }
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(Path.of("/proc"), "[1-9]*")) {
            for (var entry : entries) {
                addIfInNamespace(entry, link, processes);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return processes;
    }

    private static void addIfInNamespace(Path entry, String link, List<ProcessInfo> processes) {
        try {
            if (!Files.readSymbolicLink(entry.resolve("ns/net")).toString().equals(link)) {
                return;
            }
            var stat = Files.readString(entry.resolve("stat"), StandardCharsets.ISO_8859_1);
            // The program's name, in brackets, may hold blanks and brackets itself.
            var fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
            var state = fields[0].charAt(0);
            if (state == 'Z' || state == 'X') {
                return;
            }
            var commandLine =
                    Files.readString(entry.resolve("cmdline"), StandardCharsets.ISO_8859_1)
                            .replace('\0', ' ')
                            .strip();
            processes.add(
                    new ProcessInfo(
                            Long.parseLong(String.valueOf(entry.getFileName())),
                            state,
                            Long.parseLong(fields[19]),
                            commandLine));
        } catch (IOException e) {
            // The process ended while it was being looked at.
        }
    }

    /** The text by which the kernel names this namespace in /proc/PID/ns/net; empty: gone. */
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

    /** Without what does a kernel's work here, and lives as long as one. */
    private List<ProcessInfo> allExceptTunnelDaemon() {
        return all().stream().filter(process -> !process.isTunnelDaemon()).toList();
    }

    boolean contains(long pid) {
        return all().stream().anyMatch(process -> process.pid == pid);
    }

    /**
     * SIGKILL to everything but the kernel, until nothing is left.
     *
     * @return just before the first signal
     */
    Instant killAllExceptTunnelDaemon() {
        return kill(allExceptTunnelDaemon(), process -> !process.isTunnelDaemon(), () -> {});
    }

    /**
     * SIGKILL to everything, until nothing is left.
     *
     * @param afterSignal runs once all have their signal
     */
    Instant kill(Runnable afterSignal) {
        return kill(all(), _ -> true, afterSignal);
    }

    private Instant kill(List<ProcessInfo> processes, Predicate<ProcessInfo> filter, Runnable afterSignal) {
        var pids = processes.stream().map(ProcessInfo::pid).toList();
        var killedAt = Instant.now();
        signal("KILL", pids);
        afterSignal.run();
        // These looks cost little, as whoever measures what follows needs the processors, too.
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

    /** SIGSTOP to everything, until nothing moves. */
    void pause() {
        signalUntilNoneMatch("stopped", "STOP", process -> !process.isStopped() && !process.isTunnelDaemon());
    }

    /** SIGCONT to everything. */
    void resume() {
        signalUntilNoneMatch("resumed", "CONT", ProcessInfo::isStopped);
    }

    /** SIGKILL to one, until it is gone. */
    void kill(long pid) {
        signalUntilNoneMatch("killed", "KILL", process -> process.pid == pid);
    }

    private void signalUntilNoneMatch(String targetState, String signal, Predicate<ProcessInfo> filter) {
        var deadline = TimeMark.after(TIMEOUT);
        while (true) {
            var remaining = all().stream().filter(filter).map(ProcessInfo::pid).toList();
            if (remaining.isEmpty()) {
                return;
            }
            if (deadline.hasPassed()) {
                throw new LabException(
                        "processes in " + namespace + " cannot be " + targetState + ": " + remaining);
            }
            signal(signal, remaining);
            Shell.sleep(5);
        }
    }

    private static void signal(String signal, List<Long> pids) {
        if (signal.equals("KILL")) {
            // No other program sends the signals: it would take longer to start than they have to
            // live.
            pids.forEach(pid -> ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly));
            return;
        }
        var args = new ArrayList<String>(List.of("-c", "kill -s \"$0\" \"$@\"", signal));
        pids.forEach(pid -> args.add(Long.toString(pid)));
        args.addFirst("sh");
        // One of them may have ended meanwhile, so the caller looks again.
        Shell.tryRun("", args.toArray(String[]::new));
    }
}
