package dev.belay.persistence.raft.voter;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.Arrays;
import java.util.Optional;

/**
 * Wraps a query so that the leader also returns its voter configuration, which {@link QuorumRead}
 * needs.
 *
 * <p>A leader that runs an old release (commit 75f8453a) rejects a wrapped query as malformed. The
 * caller then repeats the query without the wrapper, and takes the voters from the local settings.
 * Those settings are accurate, because the old release cannot add or remove voters.
 */
final class ReadWithVotersCodec {
    /**
     * The first byte of a wrapped query. A plain query starts with its format version, which is
     * always less than this tag.
     */
    private static final byte QUERY_TAG = 100;

    /**
     * The first byte of a wrapped reply. A plain reply starts with its type code, which is always
     * less than this tag.
     */
    private static final int REPLY_TAG = 100;

    /**
     * An unwrapped reply.
     *
     * @param voters empty if the leader's release does not report its voter configuration
     */
    @SuppressWarnings("ArrayRecordComponent")
    record ReplyWithVoters(Optional<VoterConfiguration> voters, byte[] reply) {}

    private ReadWithVotersCodec() {}

    static byte[] wrapQuery(byte[] query) {
        var wrapped = new byte[query.length + 1];
        wrapped[0] = QUERY_TAG;
        System.arraycopy(query, 0, wrapped, 1, query.length);
        return wrapped;
    }

    static boolean isWrappedQuery(byte[] content) {
        return content.length > 0 && content[0] == QUERY_TAG;
    }

    static byte[] unwrapQuery(byte[] wrapped) {
        return Arrays.copyOfRange(wrapped, 1, wrapped.length);
    }

    static byte[] wrapReply(VoterConfiguration voters, byte[] reply) {
        var out = new WireWriter().u8(REPLY_TAG);
        voters.write(out);
        return out.remainingBytes(reply).toBytes();
    }

    static ReplyWithVoters unwrapReply(byte[] content) {
        var in = new WireReader(content);
        return in.u8() == REPLY_TAG
                ? new ReplyWithVoters(Optional.of(VoterConfiguration.read(in)), in.remainingBytes())
                : new ReplyWithVoters(Optional.empty(), content);
    }
}
