package dev.belay.qemu.disk;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Keeps the counter of each copy's latest stamp on the node's own disk, so that it does not go back
 * with the copy (safety rule 46). A VM has one file, with a line for each of its directories: the
 * directory's first epoch, and the counter. All methods block.
 *
 * <p>The directory for these files exists once the cluster version allows stamps. Unlike that
 * version, it is known as soon as the node starts.
 */
public final class CopyCounters {
    /** As many as the orphaned disks that a VM can return to. */
    private static final int MAX_LINES = 20;

    private static final Pattern LINE = Pattern.compile("([0-9]{1,18}) ([0-9]{1,18})");

    private final Optional<Path> directory;

    public CopyCounters(QemuSettings settings) {
        directory = settings.copyCounterDir();
    }

    public boolean isEnabled() {
        return directory.filter(Files::isDirectory).isPresent();
    }

    public void enable() throws IOException {
        if (directory.isPresent() && !isEnabled()) {
            Files.createDirectories(directory.get());
        }
    }

    /** Forgets a previous cluster, whose epochs mean nothing in the next one. */
    void disable() throws IOException {
        if (isEnabled()) {
            try (var files = Files.newDirectoryStream(directory.orElseThrow())) {
                for (var file : files) {
                    Files.delete(file);
                }
            }
            Files.delete(directory.orElseThrow());
            DurableFile.force(directory.orElseThrow().resolveSibling(""));
        }
    }

    /** Returns the highest counter of any directory that the VM owns or inherits. */
    long expected(VmName vm, DiskHistory history) throws IOException {
        long counter = highest(vm, history::ownsDisksOfEpoch);
        for (var name : history.formerNames()) {
            counter =
                    Math.max(
                            counter,
                            highest(
                                    name.vm(),
                                    epoch -> history.ownEpochOf(name.vm(), epoch).isPresent()));
        }
        var inheritance = history.inheritance();
        return inheritance.isEmpty()
                ? counter
                : Math.max(
                        counter, highest(inheritance.get().vm(), inheritance.get()::includesEpoch));
    }

    long highest(VmName vm, Predicate<Epoch> isFirstEpoch) throws IOException {
        return read(vm).entrySet().stream()
                .filter(line -> isFirstEpoch.test(new Epoch(line.getKey())))
                .mapToLong(Map.Entry::getValue)
                .max()
                .orElse(0);
    }

    /** Call this only once a stamp with this counter is durable. */
    void raise(VmName vm, Epoch firstEpoch, long counter) throws IOException {
        if (!isEnabled()) {
            return;
        }
        // A closing replica and its successor may both be here.
        synchronized (CopyCounters.class) {
            var lines = read(vm);
            lines.merge(firstEpoch.value(), counter, Math::max);
            DurableFile.write(
                    file(vm),
                    lines.entrySet().stream()
                            .skip(Math.max(0, lines.size() - MAX_LINES))
                            .map(line -> line.getKey() + " " + line.getValue() + "\n")
                            .collect(joining()));
        }
    }

    /** A damaged line is skipped, because it says nothing about the copy. */
    private Map<Long, Long> read(VmName vm) throws IOException {
        var lines = new TreeMap<Long, Long>();
        if (isEnabled() && Files.exists(file(vm))) {
            for (var line : Files.readAllLines(file(vm), StandardCharsets.ISO_8859_1)) {
                var matcher = LINE.matcher(line);
                if (matcher.matches()) {
                    lines.put(Long.parseLong(matcher.group(1)), Long.parseLong(matcher.group(2)));
                }
            }
        }
        return lines;
    }

    private Path file(VmName vm) {
        return directory.orElseThrow().resolve(vm.value());
    }
}
