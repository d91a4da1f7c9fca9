package dev.belay.persistence.raft.voter;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.Arrays;
import java.util.Optional;

/**
 * Wraps a query so that the leader also returns its voter configuration, which {@link QuorumRead}
 * needs.
 *
 * <p>A leader that runs the old release 75f8453a rejects a wrapped query as malformed. The caller
 * then repeats the query without the wrapper, and can use the voters from the settings, because
 * that release has static membership.
 */
final class ReadWithVotersCodec {
    /**
     * The first byte of a wrapped query. A plain query starts with its format version, which is
     * always lower.
     */
    private static final byte REQUEST_TAG = 100;

    /**
     * The first byte of a wrapped reply. A plain reply starts with its type code, which is always
     * lower.
     */
    private static final int RESPONSE_TAG = 100;

    /**
     * A leader's response.
     *
     * @param voters the voter configuration, or empty if the leader's release does not report it
     */
    @SuppressWarnings("ArrayRecordComponent")
    record Response(Optional<VoterConfiguration> voters, byte[] reply) {}

    private ReadWithVotersCodec() {}

    static byte[] encodeRequest(byte[] query) {
        var request = new byte[query.length + 1];
        request[0] = REQUEST_TAG;
        System.arraycopy(query, 0, request, 1, query.length);
        return request;
    }

    static boolean isRequest(byte[] content) {
        return content.length > 0 && content[0] == REQUEST_TAG;
    }

    static byte[] decodeRequest(byte[] request) {
        return Arrays.copyOfRange(request, 1, request.length);
    }

    static byte[] encodeResponse(VoterConfiguration voters, byte[] reply) {
        var out = new WireWriter().u8(RESPONSE_TAG);
        voters.write(out);
        return out.remainingBytes(reply).toBytes();
    }

    static Response decodeResponse(byte[] content) {
        var in = new WireReader(content);
        return in.u8() == RESPONSE_TAG
                ? new Response(Optional.of(VoterConfiguration.read(in)), in.remainingBytes())
                : new Response(Optional.empty(), content);
    }
}
