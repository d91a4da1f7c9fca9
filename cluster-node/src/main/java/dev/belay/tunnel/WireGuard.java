package dev.belay.tunnel;

import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Describes which WireGuard implementation is available on this machine. Detection requires root.
 *
 * @param reason why the kernel's implementation cannot be used, or an empty string if it can
 */
public record WireGuard(Implementation implementation, String reason) {
    private static final String PROBE_DEVICE = "belay-probe";
    private static final String NO_WG_COMMAND = "the wg command is missing";
    private static final String NO_PERMISSION = "creating a network device is not permitted";
    private static final String NO_TUN_DEVICE =
            "the kernel does not support WireGuard, and wireguard-go needs /dev/net/tun, which is missing";

    private static final Pattern UNAVAILABLE_ERROR =
            Pattern.compile("(?i)No such file|Unknown device type|not supported|not permitted");

    public enum Implementation {
        KERNEL,
        /**
         * A userspace program, which needs several times as much CPU time as the kernel's
         * implementation.
         */
        USERSPACE,
        NONE,
        /**
         * Detection timed out or failed unexpectedly. WireGuard may be available nonetheless, so
         * callers must not treat this as {@link #NONE}.
         */
        UNKNOWN
    }

    /**
     * Detects the available implementation.
     *
     * @param userspaceProgram the implementation to try if the kernel has none
     */
    public static WireGuard detect(SystemTools tools, String userspaceProgram) {
        var versionResult = tools.run("", List.of("wg", "--version"));
        if (!versionResult.ok()) {
            return UNAVAILABLE_ERROR.matcher(versionResult.output()).find()
                    ? new WireGuard(Implementation.NONE, NO_WG_COMMAND)
                    : new WireGuard(Implementation.UNKNOWN, versionResult.output().strip());
        }
        var addResult =
                tools.run("", List.of("ip", "link", "add", PROBE_DEVICE, "type", "wireguard"));
        // "File exists" means that an earlier probe created the device and timed out before
        // deleting it.
        if (addResult.ok() || addResult.output().contains("File exists")) {
            tools.run("", List.of("ip", "link", "del", PROBE_DEVICE));
            return new WireGuard(Implementation.KERNEL, "");
        }
        var reason = addResult.output().strip().lines().findFirst().orElse("no reason given");
        if (!UNAVAILABLE_ERROR.matcher(reason).find()) {
            return new WireGuard(Implementation.UNKNOWN, reason);
        }
        if (reason.contains("not permitted")) {
            return new WireGuard(Implementation.NONE, NO_PERMISSION);
        }
        boolean hasUserspaceProgram = tools.run("", List.of(userspaceProgram, "--version")).ok();
        if (hasUserspaceProgram && !tools.run("", List.of("test", "-c", "/dev/net/tun")).ok()) {
            return new WireGuard(Implementation.NONE, NO_TUN_DEVICE);
        }
        return new WireGuard(
                hasUserspaceProgram ? Implementation.USERSPACE : Implementation.NONE,
                "the kernel does not support WireGuard (%s)".formatted(reason));
    }

    public boolean isAvailable() {
        return implementation == Implementation.KERNEL
                || implementation == Implementation.USERSPACE;
    }

    /** Returns advice on how to make WireGuard available, or empty if it already is. */
    public Optional<String> remedy() {
        return Optional.of(
                        switch (reason) {
                            case NO_WG_COMMAND -> "Install the wireguard-tools package";
                            case NO_PERMISSION -> "Run as root. In Docker, add --cap-add NET_ADMIN";
                            case NO_TUN_DEVICE ->
                                    "Run modprobe tun. In Docker, add --device /dev/net/tun";
                            default ->
                                    "Use a kernel with WireGuard (Linux 5.6 or newer), or install wireguard-go";
                        })
                .filter(_ -> !isAvailable());
    }
}
