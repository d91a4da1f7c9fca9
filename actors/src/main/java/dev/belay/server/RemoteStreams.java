package dev.belay.server;

import dev.belay.replica.DataChannel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.StreamRefResolver;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.stream.javadsl.StreamRefs;
import org.apache.pekko.util.ByteString;

/**
 * Wraps a {@link DataChannel}, such as a guest's console, in Pekko streams so that another node can
 * use it. A slow reader applies backpressure to the channel, so memory use is bounded.
 */
public record RemoteStreams(
        Source<ByteString, NotUsed> fromGuest, Sink<ByteString, NotUsed> toGuest) {
    /** Channel calls block, so they must not run on an actor dispatcher. */
    private static final Executor BLOCKING_EXECUTOR =
            task -> Thread.ofVirtual().name("guest-line").start(task);

    /**
     * Exposes the channel as stream refs. If the requester does not subscribe soon, the channel is
     * closed.
     */
    static ServerQueryHandler.ChannelOpened publish(DataChannel channel, ActorSystem<?> system) {
        var resolver = StreamRefResolver.get(system);
        var sourceRef = source(channel).runWith(StreamRefs.sourceRef(), system);
        var sinkRef = StreamRefs.<ByteString>sinkRef().to(sink(channel)).run(system);
        return new ServerQueryHandler.ChannelOpened(
                Optional.empty(),
                resolver.toSerializationFormat(sourceRef),
                resolver.toSerializationFormat(sinkRef));
    }

    /** Connects to streams that another node has published. */
    public static RemoteStreams of(ServerQueryHandler.ChannelOpened opened, ActorSystem<?> system) {
        var resolver = StreamRefResolver.get(system);
        return new RemoteStreams(
                resolver.<ByteString>resolveSourceRef(opened.outputRef()).getSource(),
                resolver.<ByteString>resolveSinkRef(opened.inputRef()).getSink());
    }

    /**
     * Returns the output of a channel to which nothing will be written. Canceling the source closes
     * the channel.
     */
    public Source<ByteString, NotUsed> readOnlySource() {
        return sourceAfterSending(Source.empty());
    }

    /** Like {@link #readOnlySource}, but writes the input to the channel whenever it arrives. */
    public Source<ByteString, NotUsed> sourceAfterSending(Source<ByteString, NotUsed> input) {
        return input.concat(Source.<ByteString>maybe())
                .via(Flow.fromSinkAndSourceCoupled(toGuest, fromGuest));
    }

    private static Source<ByteString, NotUsed> source(DataChannel channel) {
        return Source.unfoldResourceAsync(
                () -> CompletableFuture.completedFuture(channel),
                resource ->
                        CompletableFuture.supplyAsync(() -> readNext(resource), BLOCKING_EXECUTOR),
                resource -> {
                    resource.close();
                    return CompletableFuture.completedFuture(Done.getInstance());
                });
    }

    private static Optional<ByteString> readNext(DataChannel channel) {
        try {
            return Optional.of(channel.read())
                    .filter(bytes -> bytes.length > 0)
                    .map(ByteString::fromArray);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Sink<ByteString, NotUsed> sink(DataChannel channel) {
        return Flow.of(ByteString.class)
                .mapAsync(1, bytes -> write(channel, bytes))
                .to(Sink.onComplete(_ -> channel.close()));
    }

    private static CompletionStage<Done> write(DataChannel channel, ByteString bytes) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        channel.write(bytes.toArray());
                        return Done.getInstance();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                BLOCKING_EXECUTOR);
    }
}
