package dev.belay.qemu.storage;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toUnmodifiableSet;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.zip.CRC32;

/**
 * The SCSI persistent reservations of a LUN. A key of Belay is 0xBE, 24 bits that derive from the
 * cluster and the VM's name, and 32 bits of the epoch.
 *
 * @param generation changes with every registration
 */
record Reservations(String generation, Set<Long> keys, Optional<Long> holder) {
    private static final Pattern GENERATION = Pattern.compile("PR generation=(0x\\p{XDigit}+)");
    private static final Pattern KEY = Pattern.compile("(?m)^\\s*0x(\\p{XDigit}{1,16})\\s*$");
    private static final Pattern HOLDER = Pattern.compile("Key ?= ?0x(\\p{XDigit}{1,16})\\b");
    private static final long MARKER = 0xBEL << 56;
    private static final long EPOCH_MASK = 0xFFFF_FFFFL;

    /**
     * Holds the reservation while no instance runs, so that the LUN still rejects a failed server.
     * Any VM may preempt it.
     */
    static final long IDLE_KEY = MARKER;

    /** Parses what sg_persist or mpathpersist prints for the keys and for the reservation. */
    static Optional<Reservations> parse(String keyOutput, String reservationOutput) {
        var generation = GENERATION.matcher(keyOutput);
        if (!generation.find() || !GENERATION.matcher(reservationOutput).find()) {
            return Optional.empty();
        }
        return Optional.of(
                new Reservations(
                        generation.group(1),
                        numbers(KEY, keyOutput).stream().collect(toUnmodifiableSet()),
                        numbers(HOLDER, reservationOutput).stream().findFirst()));
    }

    private static List<Long> numbers(Pattern pattern, String text) {
        return pattern.matcher(text)
                .results()
                .map(match -> Long.parseUnsignedLong(match.group(1), 16))
                .toList();
    }

    static long keyOf(Writer writer) {
        var hash = new CRC32();
        hash.update(writer.name().getBytes(UTF_8));
        return MARKER
                | ((hash.getValue() & 0xFF_FFFF) << 32)
                | Math.min(writer.epoch(), EPOCH_MASK);
    }

    static String format(long key) {
        return "0x" + Long.toHexString(key);
    }

    /** Returns a key that belongs neither to the writer nor to an earlier instance of its VM. */
    Optional<Long> findForeignKey(Writer writer) {
        long own = keyOf(writer);
        return keys.stream()
                .filter(key -> key != own && !precedes(key, writer))
                .sorted()
                .findFirst();
    }

    /** Returns a key of a running or failed writer. */
    Optional<Long> findActiveKey() {
        return keys.stream().filter(key -> key != IDLE_KEY).sorted().findFirst();
    }

    List<Long> earlierKeys(Writer writer) {
        return keys.stream().filter(key -> precedes(key, writer)).sorted().toList();
    }

    boolean admitsOnly(Writer writer) {
        return keys.equals(Set.of(keyOf(writer))) && holder.equals(Optional.of(keyOf(writer)));
    }

    private static boolean precedes(long key, Writer writer) {
        long own = keyOf(writer);
        return key != own
                && (key == IDLE_KEY
                        || isSameVmUpTo(key, own)
                        || isSameVmUpTo(key, keyOf(writer.withoutCluster())));
    }

    private static boolean isSameVmUpTo(long key, long limit) {
        return (key & ~EPOCH_MASK) == (limit & ~EPOCH_MASK) && key <= limit;
    }
}
