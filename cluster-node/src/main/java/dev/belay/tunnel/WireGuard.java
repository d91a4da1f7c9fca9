package dev.belay.tunnel;

import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** What encrypts on this machine. It takes root to find out. */
public record WireGuard(Engine engine, String why) {
    private static final String PROBE = "belay-probe";
    private static final String NO_WG = "the wg command is missing";
    private static final String NO_PERMISSION = "creating a network device is not permitted";
    private static final String NO_TUN =
            "the kernel does not support WireGuard, and wireguard-go has no /dev/net/tun";

    /** The answers that prove that WireGuard is unavailable. */
    private static final Pattern ABSENT =
            Pattern.compile("(?i)No such file|Unknown device type|not supported|not permitted");

    /** What does the work. */
    public enum Engine {
        KERNEL,
        /** A program, at several times the processor time. */
        PROGRAM,
        NONE,
        /**
         * The probe timed out or failed unexpectedly. This must never be taken for {@link #NONE}.
         */
        UNKNOWN
    }

    /**
     * Finds out what encrypts here.
     *
     * @param program what does the work where the kernel cannot
     */
    public static WireGuard here(SystemTools tools, String program) {
        var wg = tools.run("", List.of("wg", "--version"));
        if (!wg.ok()) {
            return ABSENT.matcher(wg.text()).find()
                    ? new WireGuard(Engine.NONE, NO_WG)
                    : new WireGuard(Engine.UNKNOWN, wg.text().strip());
        }
        var made = tools.run("", List.of("ip", "link", "add", PROBE, "type", "wireguard"));
        // A probe that timed out may have left its device.
        if (made.ok() || made.text().contains("File exists")) {
            tools.run("", List.of("ip", "link", "del", PROBE));
            return new WireGuard(Engine.KERNEL, "");
        }
        var why = made.text().strip().lines().findFirst().orElse("no reason given");
        if (!ABSENT.matcher(why).find()) {
            return new WireGuard(Engine.UNKNOWN, why);
        }
        if (why.contains("not permitted")) {
            return new WireGuard(Engine.NONE, NO_PERMISSION);
        }
        boolean hasProgram = tools.run("", List.of(program, "--version")).ok();
        if (hasProgram && !tools.run("", List.of("test", "-c", "/dev/net/tun")).ok()) {
            return new WireGuard(Engine.NONE, NO_TUN);
        }
        return new WireGuard(
                hasProgram ? Engine.PROGRAM : Engine.NONE,
                "the kernel does not support WireGuard (%s)".formatted(why));
    }

    public boolean works() {
        return engine == Engine.KERNEL || engine == Engine.PROGRAM;
    }

    /** What to install; empty: nothing is missing. */
    public Optional<String> remedy() {
        return Optional.of(
                        switch (why) {
                            case NO_WG -> "Install the wireguard-tools package";
                            case NO_PERMISSION -> "Run as root. In Docker, add --cap-add NET_ADMIN";
                            case NO_TUN -> "Run modprobe tun. In Docker, add --device /dev/net/tun";
                            default ->
                                    "Use a kernel with WireGuard (Linux 5.6 or newer), or install wireguard-go";
                        })
                .filter(_ -> !works());
    }
}
