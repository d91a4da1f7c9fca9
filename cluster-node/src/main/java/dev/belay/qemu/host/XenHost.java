package dev.belay.qemu.host;

import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Queries Xen from its control domain (dom0). All methods block. */
public final class XenHost {
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(30);

    /** Captures the shutdown reason code, which follows the UUID in {@code xl list -v}. */
    private static final Pattern SHUTDOWN_REASON =
            Pattern.compile("[0-9a-f-]{36} +(\\d+) +\\S+\\s*$");

    public enum GuestState {
        RUNNING,
        POWERED_OFF,
        REBOOTED,
        CRASHED,
        DESTROYED
    }

    private XenHost() {}

    public static boolean isDom0() {
        try {
            return Files.readString(Path.of("/proc/xen/capabilities")).contains("control_d");
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Returns the server's total memory, or empty outside dom0. Xen must be queried because dom0's
     * kernel reports only the memory assigned to dom0.
     */
    public static Optional<Integer> totalMemoryMiB() {
        return Optional.of(List.of("xl", "info", "total_memory"))
                .filter(_ -> isDom0())
                .map(command -> Tool.run(COMMAND_TIMEOUT, command).output().strip())
                .filter(text -> text.matches("\\d{1,9}"))
                .map(Integer::valueOf);
    }

    /**
     * Returns a guest's state. This method queries Xen directly, because libvirt reports a reboot
     * as a shutdown. If Xen does not respond, the guest counts as running.
     */
    public static GuestState guestState(int domainId) {
        var output =
                Tool.run(COMMAND_TIMEOUT, List.of("xl", "list", "-v", Integer.toString(domainId)))
                        .output();
        var matcher = SHUTDOWN_REASON.matcher(output);
        if (!matcher.find()) {
            return output.contains("does not exist") ? GuestState.DESTROYED : GuestState.RUNNING;
        }
        return switch (matcher.group(1)) {
            case "0" -> GuestState.POWERED_OFF;
            case "1" -> GuestState.REBOOTED;
            default -> GuestState.CRASHED;
        };
    }
}
