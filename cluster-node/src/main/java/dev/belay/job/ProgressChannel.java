package dev.belay.job;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.replica.DataChannel;
import dev.belay.server.RemoteStreams;
import java.io.IOException;
import java.util.function.Consumer;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Exposes a job's progress as a {@link DataChannel}, a byte channel that can be streamed to another
 * node. Each read returns one update as a line of JSON.
 *
 * @param onInput receives what the other node writes
 */
public record ProgressChannel(ProgressJob job, Consumer<ProgressLine> onInput)
        implements DataChannel {
    public ProgressChannel(ProgressJob job) {
        this(
                job,
                _ -> {
                    throw new UnsupportedOperationException("This progress stream is read-only.");
                });
    }

    public static ByteString encode(ProgressLine update) {
        return ByteString.fromString(update.toJson() + "\n");
    }

    /** Returns the progress of a job on another server. Canceling the stream cancels the job. */
    public static Source<ProgressLine, ?> decode(RemoteStreams remoteStreams) {
        return decode(remoteStreams, Source.empty());
    }

    /** Like {@link #decode(RemoteStreams)}, and sends the input to the job. */
    public static Source<ProgressLine, ?> decode(
            RemoteStreams remoteStreams, Source<ProgressLine, NotUsed> input) {
        return remoteStreams
                .sourceAfterSending(input.map(ProgressChannel::encode))
                .map(line -> ProgressLine.parse(line.utf8String()));
    }

    @Override
    public byte[] read() {
        return job.nextUpdate().map(update -> encode(update).toArray()).orElse(new byte[0]);
    }

    @Override
    public void write(byte[] bytes) throws IOException {
        onInput.accept(ProgressLine.parse(new String(bytes, UTF_8)));
    }

    @Override
    public void close() {
        job.close();
    }
}
