package dev.belay.qemu.storage;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The clients of an RBD image, each named by its address. Ceph's exclusive lock only makes clients
 * take turns, so Belay records on the image which client is its own.
 *
 * @param watchers the clients that have the image open, or had within the last 30 s
 * @param owners the client that holds the exclusive lock, even if it has died
 */
record CephImageStatus(
        long sizeBytes,
        boolean hasExclusiveLock,
        boolean hasManualLock,
        List<String> watchers,
        List<String> owners,
        Optional<RecordedWriter> recorded) {

    /**
     * The last instance that opened the image.
     *
     * @param clients usually one; more if another client opened the image at the same moment
     */
    record RecordedWriter(Writer writer, List<String> clients) {
        static Optional<RecordedWriter> parse(String text) {
            var words = List.of(text.split(" ", -1));
            return words.size() > 2 && words.get(1).matches("[0-9]{1,18}")
                    ? Optional.of(
                            new RecordedWriter(
                                    Writer.parse(words.getFirst(), Long.parseLong(words.get(1))),
                                    words.subList(2, words.size())))
                    : Optional.empty();
        }

        @Override
        public String toString() {
            return writer.name() + " " + writer.epoch() + " " + String.join(" ", clients);
        }
    }

    /** Parses the output of {@code belay-rbd status}. */
    static Optional<CephImageStatus> parse(String output) {
        return values(output, "size").stream()
                .filter(size -> size.matches("[0-9]{1,18}"))
                .findFirst()
                .map(size ->
                        new CephImageStatus(
                                Long.parseLong(size),
                                values(output, "feature").contains("exclusive-lock"),
                                !values(output, "manual-lock").isEmpty(),
                                values(output, "watcher"),
                                values(output, "owner"),
                                values(output, "writer").stream()
                                        .findFirst()
                                        .flatMap(RecordedWriter::parse)));
    }

    private static List<String> values(String output, String key) {
        return output.lines()
                .filter(line -> line.startsWith(key + " "))
                .map(line -> line.substring(key.length() + 1))
                .toList();
    }

    boolean isRecorded(Writer writer) {
        return recorded.filter(record -> writer.isRecordedAs(record.writer())).isPresent();
    }

    /**
     * Returns a live client that keeps the writer from opening the image. Once the VM has used the
     * image, only the lock's holder does: no other client can have a write under way.
     */
    Optional<String> findOtherClient(Writer writer) {
        boolean isInUseByVm = !recordedClientsUpTo(writer).isEmpty();
        return otherWatchers(writer).stream()
                .filter(client -> !isInUseByVm || owners.contains(client))
                .findFirst();
    }

    List<String> otherWatchers(Writer writer) {
        var own = recordedClientsUpTo(writer);
        return watchers.stream().filter(client -> !own.contains(client)).toList();
    }

    /**
     * Returns the clients to blocklist before the writer opens the image: the earlier instance, and
     * the holder of a lock that it has stopped renewing.
     */
    List<String> clientsToEvict(Writer writer) {
        return Stream.concat(
                        unclosedClients(writer).stream(),
                        owners.stream().filter(owner -> !watchers.contains(owner)))
                .distinct()
                .toList();
    }

    /** Of several recorded clients, only the lock's holder can have a write under way. */
    List<String> unclosedClients(Writer writer) {
        var own = recordedClientsUpTo(writer);
        return own.stream().filter(own.size() == 1 ? this::isPresent : owners::contains).toList();
    }

    /**
     * Returns the record for a writer that has just opened the image.
     *
     * @param bystanders the other clients that had the image open before
     */
    Optional<RecordedWriter> recordFor(Writer writer, List<String> bystanders) {
        var earlier = recorded.map(RecordedWriter::clients).orElse(List.of());
        boolean isSuperseded =
                recordedClientsUpTo(writer).isEmpty() && earlier.stream().anyMatch(this::isPresent);
        var clients =
                watchers.stream()
                        .filter(client -> !earlier.contains(client) && !bystanders.contains(client))
                        .toList();
        return isSuperseded || clients.isEmpty()
                ? Optional.empty()
                : Optional.of(new RecordedWriter(writer, clients));
    }

    private List<String> recordedClientsUpTo(Writer writer) {
        return recorded.filter(record -> writer.succeeds(record.writer()))
                .map(RecordedWriter::clients)
                .orElse(List.of());
    }

    private boolean isPresent(String client) {
        return watchers.contains(client) || owners.contains(client);
    }
}
