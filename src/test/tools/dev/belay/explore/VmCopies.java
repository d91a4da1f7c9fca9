package dev.belay.explore;

import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import java.math.BigInteger;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Every server's files of one VM's disk, in a world that allows damage to them. */
final class VmCopies {
    /** An attempt to place the VM. */
    record Attempt(Epoch epoch, ServerName server) {}

    private final List<ServerCopy> copies;

    /** The number of acknowledged writes. */
    int writeCount;

    /** The acknowledged writes that were set aside, or saved before a sync. */
    BigInteger savedWrites = BigInteger.ZERO;

    /** The server whose copy the operator has accepted as it is, until the VM runs. */
    Optional<ServerName> chosen = Optional.empty();

    /** For each attempt, whether the VM could have been placed on a sound copy instead. */
    final Map<Attempt, Boolean> hadSoundAlternative = new HashMap<>();

    private int lastNumber;

    VmCopies(int serverCount) {
        copies = Stream.generate(ServerCopy::new).limit(serverCount).toList();
    }

    VmCopies(VmCopies other) {
        copies = other.copies.stream().map(ServerCopy::new).toList();
        writeCount = other.writeCount;
        savedWrites = other.savedWrites;
        chosen = other.chosen;
        hadSoundAlternative.putAll(other.hadSoundAlternative);
        lastNumber = other.lastNumber;
    }

    ServerCopy on(int server) {
        return copies.get(server);
    }

    /** Returns a new inode or sync point, which is higher than all before. */
    int nextNumber() {
        return ++lastNumber;
    }

    /** Adds a write to each copy that has received it. */
    void acknowledgeWrite(Predicate<Integer> hasReceived) {
        int write = writeCount++;
        for (int server = 0; server < copies.size(); server++) {
            if (hasReceived.test(server)) {
                on(server).updateFile(file -> file.withWrites(file.writes().setBit(write)));
            }
        }
    }

    void recordSyncPoint(int first, int second) {
        int number = nextNumber();
        on(first).directory = on(first).directory.withSyncPoint(second, number);
        on(second).directory = on(second).directory.withSyncPoint(first, number);
    }

    void save(int server) {
        savedWrites = savedWrites.or(on(server).writes());
    }

    boolean holdsLastCopyOfWrite(int server) {
        var unique = on(server).writes().andNot(savedWrites);
        for (int other = 0; other < copies.size(); other++) {
            unique = other == server ? unique : unique.andNot(on(other).writes());
        }
        return unique.signum() != 0;
    }

    List<Object> stateKey() {
        return List.of(
                copies.stream().map(ServerCopy::stateKey).toList(),
                writeCount,
                savedWrites,
                chosen,
                Map.copyOf(hadSoundAlternative),
                lastNumber);
    }
}
