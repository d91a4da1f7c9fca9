package dev.belay.server;

import dev.belay.replica.GuestLine;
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
 * A {@link GuestLine} that another node uses. Whoever reads slowly holds up the guest's side, and
 * nobody's memory fills.
 *
 * @param fromGuest what the guest sends
 * @param toGuest takes what people type
 */
public record GuestStreams(
        Source<ByteString, NotUsed> fromGuest, Sink<ByteString, NotUsed> toGuest) {
    /** A line waits for its guest; no thread of the actors may do that. */
    private static final Executor WAITING =
            work -> Thread.ofVirtual().name("guest-line").start(work);

    /** Offers the line to whoever asked for it. Unless that one comes soon, the line is closed. */
    static ServerDesk.GuestOpened offer(GuestLine line, ActorSystem<?> system) {
        var refs = StreamRefResolver.get(system);
        var from = source(line).runWith(StreamRefs.sourceRef(), system);
        var to = StreamRefs.<ByteString>sinkRef().to(sink(line)).run(system);
        return new ServerDesk.GuestOpened(
                Optional.empty(), refs.toSerializationFormat(from), refs.toSerializationFormat(to));
    }

    /** What another node has offered. */
    public static GuestStreams of(ServerDesk.GuestOpened opened, ActorSystem<?> system) {
        var refs = StreamRefResolver.get(system);
        return new GuestStreams(
                refs.<ByteString>resolveSourceRef(opened.fromGuest()).getSource(),
                refs.<ByteString>resolveSinkRef(opened.toGuest()).getSink());
    }

    /** What comes, for somebody who says nothing. Whoever stops listening closes the line. */
    public Source<ByteString, NotUsed> listening() {
        return Source.<ByteString>maybe()
                .mapMaterializedValue(_ -> NotUsed.getInstance())
                .via(Flow.fromSinkAndSourceCoupled(toGuest, fromGuest));
    }

    private static Source<ByteString, NotUsed> source(GuestLine line) {
        return Source.unfoldResourceAsync(
                () -> CompletableFuture.completedFuture(line),
                open -> CompletableFuture.supplyAsync(() -> next(open), WAITING),
                open -> {
                    open.close();
                    return CompletableFuture.completedFuture(Done.getInstance());
                });
    }

    private static Optional<ByteString> next(GuestLine line) {
        try {
            return Optional.of(line.read())
                    .filter(bytes -> bytes.length > 0)
                    .map(ByteString::fromArray);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Sink<ByteString, NotUsed> sink(GuestLine line) {
        return Flow.of(ByteString.class)
                .mapAsync(1, bytes -> write(line, bytes))
                .to(Sink.onComplete(_ -> line.close()));
    }

    private static CompletionStage<Done> write(GuestLine line, ByteString bytes) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        line.write(bytes.toArray());
                        return Done.getInstance();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                WAITING);
    }
}
