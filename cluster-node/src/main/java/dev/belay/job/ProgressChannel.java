package dev.belay.job;

import dev.belay.replica.DataChannel;
import dev.belay.server.RemoteStreams;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Exposes a job's progress as a read-only {@link DataChannel}, a byte channel that can be streamed
 * to another node. Each read returns one update as a line of JSON.
 */
public record ProgressChannel(ProgressJob job) implements DataChannel {
    public static ByteString encode(ProgressLine update) {
        return ByteString.fromString(update.toJson() + "\n");
    }

    /** Returns the progress of a job on another server. Canceling the stream cancels the job. */
    public static Source<ProgressLine, ?> decode(RemoteStreams remoteStreams) {
        return remoteStreams.readOnlySource().map(line -> ProgressLine.parse(line.utf8String()));
    }

    @Override
    public byte[] read() {
        return job.nextUpdate().map(update -> encode(update).toArray()).orElse(new byte[0]);
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("A progress stream is read-only.");
    }

    @Override
    public void close() {
        job.close();
    }
}
