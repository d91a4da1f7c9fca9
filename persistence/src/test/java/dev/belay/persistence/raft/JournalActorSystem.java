package dev.belay.persistence.raft;

import com.typesafe.config.ConfigFactory;
import dev.belay.persistence.kryo.KryoSerializer;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.setup.ActorSystemSetup;

/** A test actor system that stores its events in a {@link RaftJournal}. */
final class JournalActorSystem implements AutoCloseable {
    private static final String CONFIG =
            """
            pekko.actor.provider = local
            pekko.persistence.journal.plugin = "belay.persistence.journal"
            pekko.persistence.snapshot-store.plugin = "belay.persistence.snapshot-store"
            pekko.persistence.publish-plugin-commands = on
            pekko.coordinated-shutdown.run-by-jvm-shutdown-hook = off
            belay.kryo.types += "%s"
            # These timeouts cover the voters' retries, even on a machine that sometimes stalls.
            belay.persistence.journal.circuit-breaker.call-timeout = 90s
            belay.persistence.journal.recovery-event-timeout = 90s
            belay.persistence.snapshot-store.circuit-breaker.call-timeout = 90s
            """
                    .formatted(SampleTypes.class.getName());

    final ActorSystem system;

    JournalActorSystem(RaftJournal journal) {
        var config = ConfigFactory.parseString(CONFIG).withFallback(ConfigFactory.load());
        system =
                ActorSystem.create(
                        "Journal",
                        ActorSystemSetup.create(
                                BootstrapSetup.create(config.resolve()),
                                KryoSerializer.setup(),
                                new JournalSetup(journal)));
    }

    static TestVoters startVoters(Path directory) {
        return TestVoters.start(directory, 3);
    }

    @Override
    public void close() {
        system.terminate();
        try {
            system.getWhenTerminated()
                    .toCompletableFuture()
                    .get(TestVoters.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (Exception e) {
            throw new IllegalStateException("The actor system did not terminate", e);
        }
    }
}
