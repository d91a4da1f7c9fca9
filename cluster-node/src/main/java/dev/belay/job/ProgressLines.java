package dev.belay.job;

import dev.belay.replica.GuestLine;
import dev.belay.server.GuestStreams;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** A job's progress on the network: each element of the stream is one line of JSON. */
public record ProgressLines(ProgressJob job) implements GuestLine {
    public static ByteString encode(Progress update) {
        return ByteString.fromString(update.text() + "\n");
    }

    /** Returns the progress of a job on another server. Canceling the stream cancels the job. */
    public static Source<Progress, ?> decode(GuestStreams remote) {
        return remote.listening().map(line -> Progress.parse(line.utf8String()));
    }

    @Override
    public byte[] read() {
        return job.next().map(update -> encode(update).toArray()).orElse(new byte[0]);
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
