package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.Optional;
import java.util.UUID;

/**
 * Stores the replies to recent requests, so that a retry gets the result of the first attempt
 * (safety rule 4). Rejections are stored too, so that a delayed duplicate of a rejected request
 * cannot succeed.
 */
final class RequestTable {
    private static final int MAX_REQUESTS = 4096;

    private final JournalStore store;

    RequestTable(JournalStore store) {
        this.store = store;
    }

    Optional<byte[]> findReply(UUID requestId) {
        return Optional.ofNullable(store.map(Table.REQUESTS).get(requestId.toString()));
    }

    void put(long logIndex, UUID requestId, byte[] reply) {
        var repliesByRequestId = store.map(Table.REQUESTS);
        var requestIdsByIndex = store.map(Table.REQUEST_ORDER);
        repliesByRequestId.put(requestId.toString(), reply);
        requestIdsByIndex.put(Table.key(logIndex), new WireWriter().uuid(requestId).toBytes());
        if (requestIdsByIndex.sizeAsLong() > MAX_REQUESTS) {
            var oldestId = requestIdsByIndex.remove(requestIdsByIndex.firstKey());
            if (oldestId != null) {
                repliesByRequestId.remove(new WireReader(oldestId).uuid().toString());
            }
        }
    }
}
