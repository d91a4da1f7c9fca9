package dev.belay.doctor;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The privileges of a process, which determine whether it can run VMs.
 *
 * @param uid the effective user ID
 * @param capabilities the effective capabilities as a bit mask
 */
record ProcessPrivileges(long uid, long capabilities) {
    private static final Path STATUS_FILE = Path.of("/proc/self/status");

    /**
     * A node needs these capabilities to create tap devices and to run at a higher priority than
     * guests. The keys are bit numbers; see capabilities(7).
     */
    private static final Map<Integer, String> REQUIRED_CAPABILITIES =
            new TreeMap<>(Map.of(12, "CAP_NET_ADMIN", 13, "CAP_NET_RAW", 23, "CAP_SYS_NICE"));

    private static final Pattern UID_LINE = Pattern.compile("(?m)^Uid:\\s+\\d+\\s+(\\d+)");
    private static final Pattern CAPABILITIES_LINE =
            Pattern.compile("(?m)^CapEff:\\s+(\\p{XDigit}{1,16})$");

    static ProcessPrivileges current() {
        try {
            return parse(Files.readString(STATUS_FILE));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Parses text in the format of proc_pid_status(5). */
    static ProcessPrivileges parse(String status) {
        var uidMatcher = UID_LINE.matcher(status);
        var capabilitiesMatcher = CAPABILITIES_LINE.matcher(status);
        if (!uidMatcher.find() || !capabilitiesMatcher.find()) {
            throw new IllegalArgumentException(
                    "No user ID or capabilities found in %s".formatted(STATUS_FILE));
        }
        return new ProcessPrivileges(
                Long.parseLong(uidMatcher.group(1)),
                Long.parseUnsignedLong(capabilitiesMatcher.group(1), 16));
    }

    boolean isRoot() {
        return uid == 0;
    }

    static final class PrivilegeCheck implements Check {
        @Override
        public String subject() {
            return "rights";
        }

        @Override
        public List<Finding> run() {
            return List.of(current().toFinding());
        }
    }

    Finding toFinding() {
        if (!isRoot()) {
            return Finding.bad(
                    "rights",
                    "Not running as root. Some checks are limited, and a node started by this user cannot run VMs.",
                    "Run as root: sudo belay doctor");
        }
        var missing =
                REQUIRED_CAPABILITIES.entrySet().stream()
                        .filter(capability -> (capabilities >> capability.getKey() & 1) == 0)
                        .map(Map.Entry::getValue)
                        .collect(joining(", "));
        return missing.isEmpty()
                ? Finding.good("rights", "Running as root with all required capabilities.")
                : Finding.bad(
                        "rights",
                        "Running as root, but required capabilities are missing: %s."
                                .formatted(missing),
                        "Run Belay directly on the host, or grant the container these capabilities.");
    }
}
