package dev.belay.qemu.watchdog;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The contents of the status file in which a {@link Watchdog} records the state of its child
 * process.
 *
 * @param childStartTicks the child's start time, in clock ticks since boot
 * @param state {@code running}, {@code exited:N}, {@code signalled:N}, {@code expired} (killed
 *     because the server's lease expired) or {@code gone} (exited, but the status is unknown
 *     because libvirt launched the process)
 */
public record WatchdogStatus(long watchdogPid, long childPid, long childStartTicks, String state) {

    /**
     * Reads a status file, or returns empty if it is missing or malformed. The key "leash" holds
     * the PID of the watchdog program.
     */
    public static Optional<WatchdogStatus> read(Path file) {
        Map<String, String> values = new HashMap<>();
        try {
            for (var line : Files.readAllLines(file)) {
                var parts = line.split("=", 2);
                if (parts.length == 2) {
                    values.put(parts[0], parts[1]);
                }
            }
            return Optional.of(
                    new WatchdogStatus(
                            Long.parseLong(values.getOrDefault("leash", "")),
                            Long.parseLong(values.getOrDefault("child", "")),
                            Long.parseLong(values.getOrDefault("start", "")),
                            values.getOrDefault("state", "")));
        } catch (IOException | NumberFormatException e) {
            return Optional.empty();
        }
    }

    public boolean hasExited() {
        return !state.equals("running");
    }

    public boolean wasKilledAtLeaseExpiry() {
        return state.equals("expired");
    }

    public String exitDescription() {
        if (wasKilledAtLeaseExpiry()) {
            return "killed by its watchdog because the lease expired";
        }
        if (state.equals("gone")) {
            return "see its log in /var/log/libvirt/qemu";
        }
        if (state.startsWith("exited:")) {
            return "exit status " + state.substring("exited:".length());
        }
        if (state.startsWith("signalled:")) {
            return "killed by signal " + state.substring("signalled:".length());
        }
        return "its watchdog recorded no exit status";
    }
}
