package dev.belay.qemu;

import dev.belay.model.VmName;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.network.Taps;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * Caches the result of checking whether a VM can run on this server. Callers poll every few
 * seconds, and the check is slow because it runs an external program.
 *
 * <p>The check is repeated when its cache entry expires or the VM's specification changes. It is
 * also repeated when one of the VM's files or network bridges appears, disappears or is replaced.
 * Writes to a disk do not invalidate an entry.
 */
final class SpecCheckCache {
    /**
     * Successful checks expire too, because a problem can arise without any file or bridge being
     * replaced.
     */
    private static final Duration SUCCESS_TTL = Duration.ofMinutes(5);

    /** Failures expire quickly, because an operator may be fixing the problem. */
    private static final Duration FAILURE_TTL = Duration.ofSeconds(30);

    private record Entry(
            VmSpec spec, List<String> fingerprint, List<String> problems, long checkedAtNanos) {
        boolean isValidFor(VmSpec currentSpec, List<String> currentFingerprint, long now) {
            return spec.equals(currentSpec)
                    && fingerprint.equals(currentFingerprint)
                    && now - checkedAtNanos
                            < (problems.isEmpty() ? SUCCESS_TTL : FAILURE_TTL).toNanos();
        }
    }

    private final Function<VmSpec, List<String>> check;
    private final LongSupplier nanoClock;
    private final Map<VmName, Entry> entries = new ConcurrentHashMap<>();

    SpecCheckCache(Function<VmSpec, List<String>> check, LongSupplier nanoClock) {
        this.check = check;
        this.nanoClock = nanoClock;
    }

    /** This method blocks. */
    List<String> problems(VmSpec spec) {
        var fingerprint = fingerprint(spec);
        long now = nanoClock.getAsLong();
        var cached = entries.get(spec.name());
        if (cached != null && cached.isValidFor(spec, fingerprint, now)) {
            return cached.problems();
        }
        var problems = check.apply(spec);
        // Evict old entries, such as those of removed VMs.
        entries.values()
                .removeIf(entry -> now - entry.checkedAtNanos() > 2 * SUCCESS_TTL.toNanos());
        entries.put(spec.name(), new Entry(spec, fingerprint, problems, now));
        return problems;
    }

    private static List<String> fingerprint(VmSpec spec) {
        var files =
                Stream.concat(
                        spec.kernelBoot().stream()
                                .flatMap(boot -> Stream.of(boot.kernel(), boot.initrd())),
                        spec.files());
        return Stream.concat(
                        files.map(SpecCheckCache::fileIdentity),
                        spec.nics().stream()
                                .map(NicSpec::bridge)
                                .map(bridge -> bridge + Taps.isBridge(bridge)))
                .toList();
    }

    private static String fileIdentity(String path) {
        try {
            var file = Path.of(path);
            return Files.readAttributes(file, BasicFileAttributes.class).fileKey()
                    + (Files.isReadable(file) ? " readable" : "");
        } catch (IOException _) {
            return "gone";
        }
    }
}
