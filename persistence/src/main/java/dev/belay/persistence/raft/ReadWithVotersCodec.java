package dev.belay.persistence.raft;

import java.util.Arrays;
import java.util.Optional;

/**
 * The form of a read to which a leader also answers which voters Raft has, see {@link QuorumRead}.
 *
 * <p>A leader of release 75f8453a calls the question malformed, in an answer like others. Its
 * voters are those of the settings, and it is asked again in the form that it knows.
 */
final class ReadWithVotersCodec {
    /** This stands where other queries have their version, which is less. */
    private static final byte REQUEST_TAG = 100;

    /** This stands where other answers have their code, which is less. */
    private static final int RESPONSE_TAG = 100;

    /**
     * A leader's answer.
     *
     * @param voters empty: the leader is of a release that does not tell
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
