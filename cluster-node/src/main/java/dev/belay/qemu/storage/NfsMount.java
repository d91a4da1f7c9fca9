package dev.belay.qemu.storage;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An NFS mount, as the kernel describes it in /proc/self/mountstats.
 *
 * @param lockLease how long the server keeps the locks of a client that has failed
 */
public record NfsMount(String mountPoint, List<String> options, Duration lockLease) {
    private static final Path MOUNTS = Path.of("/proc/self/mountstats");
    private static final Path LOCK_RECOVERY =
            Path.of("/sys/module/nfs/parameters/recover_lost_locks");
    private static final Pattern MOUNT =
            Pattern.compile("(?m)^(?:no )?device.* mounted on (\\S+) with fstype (\\S+)");
    private static final Pattern OPTIONS = Pattern.compile("(?m)^\\topts:\\t(\\S+)");
    private static final Pattern LEASE = Pattern.compile("lease_time=(\\d{1,6})\\b");
    private static final Pattern ESCAPE = Pattern.compile("\\\\([0-3][0-7]{2})");

    /** Linux's default, assumed if the kernel is too old to report the lease. */
    private static final Duration DEFAULT_LEASE = Duration.ofSeconds(90);

    /** Returns the mount that holds the file, if that is an NFS mount. */
    public static Optional<NfsMount> of(Path file) throws IOException {
        return find(new String(Files.readAllBytes(MOUNTS), UTF_8), file.toRealPath().toString());
    }

    /** The longest mount point wins, and of equal ones the last. */
    static Optional<NfsMount> find(String mountStats, String file) {
        var mounts = MOUNT.matcher(mountStats).results().toList();
        var found = Optional.<NfsMount>empty();
        int longest = 0;
        for (int i = 0; i < mounts.size(); i++) {
            var mount = mounts.get(i);
            var mountPoint = unescape(mount.group(1));
            boolean containsFile =
                    mountPoint.equals("/") || (file + "/").startsWith(mountPoint + "/");
            if (containsFile && mountPoint.length() >= longest) {
                longest = mountPoint.length();
                int end = i + 1 < mounts.size() ? mounts.get(i + 1).start() : mountStats.length();
                found =
                        mount.group(2).matches("nfs4?")
                                ? Optional.of(
                                        parse(mountPoint, mountStats.substring(mount.end(), end)))
                                : Optional.empty();
            }
        }
        return found;
    }

    private static String unescape(String text) {
        return ESCAPE.matcher(text)
                .replaceAll(match ->
                        Matcher.quoteReplacement(
                                Character.toString(Integer.parseInt(match.group(1), 8))));
    }

    private static NfsMount parse(String mountPoint, String details) {
        var options = OPTIONS.matcher(details);
        var lease = LEASE.matcher(details);
        return new NfsMount(
                mountPoint,
                options.find() ? List.of(options.group(1).split(",", -1)) : List.of(),
                lease.find() ? Duration.ofSeconds(Long.parseLong(lease.group(1))) : DEFAULT_LEASE);
    }

    /** Returns why the mount would not reject the late writes of a failed server, with a remedy. */
    public Optional<String> hazard() throws IOException {
        return hazard(
                Files.exists(LOCK_RECOVERY) && Files.readString(LOCK_RECOVERY).startsWith("Y"));
    }

    Optional<String> hazard(boolean recoversLostLocks) {
        var remedy = " Mount it with vers=4.2,hard and without nolock or local_lock.";
        var cause =
                findOption("nolock|local_lock=(all|posix)")
                        .map("has the option %s, so other servers do not see its locks."::formatted)
                        .or(() ->
                                findOption("vers=[23]")
                                        .map(
                                                "has the option %s, so a failed server's locks stay until it returns."
                                                        ::formatted))
                        .or(() ->
                                findOption("soft|softerr")
                                        .map(
                                                "has the option %s, so a write can land after it was reported as failed."
                                                        ::formatted))
                        .map(text -> text + remedy);
        if (cause.isEmpty() && recoversLostLocks) {
            cause =
                    Optional.of(
                            "takes lost locks back and then repeats old writes. Turn off recover_lost_locks in the module nfs.");
        }
        return cause.map(text -> "The NFS mount %s %s".formatted(mountPoint, text));
    }

    private Optional<String> findOption(String pattern) {
        return options.stream().filter(option -> option.matches(pattern)).findFirst();
    }
}
