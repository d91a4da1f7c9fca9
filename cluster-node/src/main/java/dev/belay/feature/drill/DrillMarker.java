package dev.belay.feature.drill;

import dev.belay.os.BootClock;
import dev.belay.server.DrillActor;
import dev.belay.server.NetworkIsolation;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Remembers that a drill has isolated this server, whose node process may restart meanwhile. */
public record DrillMarker(Path runDir) {
    private static final Duration VALIDITY = DrillActor.ISOLATION_DURATION.plusMinutes(2);

    /** Returns an isolation that leaves this marker. */
    public NetworkIsolation marking(NetworkIsolation isolation) {
        return new NetworkIsolation() {
            @Override
            public CompletionStage<Optional<String>> findMissingPrerequisite() {
                return isolation.findMissingPrerequisite();
            }

            @Override
            public CompletionStage<Void> isolate(Duration duration) {
                return CompletableFuture.runAsync(
                                DrillMarker.this::write, Thread::startVirtualThread)
                        .thenCompose(_ -> isolation.isolate(duration));
            }

            @Override
            public CompletionStage<Void> cleanUp() {
                return isolation.cleanUp();
            }
        };
    }

    private void write() {
        try {
            Files.writeString(
                    Files.createDirectories(runDir).resolve("drill"),
                    Long.toString(BootClock.nanos()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    boolean isRecent() {
        try {
            long age =
                    BootClock.nanos() - Long.parseLong(Files.readString(runDir.resolve("drill")));
            return age >= 0 && age < VALIDITY.toNanos();
        } catch (IOException | NumberFormatException _) {
            return false;
        }
    }
}
