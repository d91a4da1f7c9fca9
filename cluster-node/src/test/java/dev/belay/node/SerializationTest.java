package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.config.NodeSettings;
import dev.belay.persistence.kryo.DecisionTypes;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.kryo.KryoTypes;
import dev.belay.persistence.kryo.MessageTypes;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.serialization.SerializationExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SerializationTest {
    @TempDir private Path directory;

    @Test
    void bindsAllPersistedAndMessageTypesToKryo() throws IOException {
        var configFile = directory.resolve("node.conf");
        Files.writeString(
                configFile,
                """
                belay.node.name = alpha
                belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = server } ]
                """);
        var config =
                ConfigFactory.parseString(
                                """
                                pekko.actor.provider = local
                                pekko.coordinated-shutdown.exit-jvm = off
                                """)
                        .withFallback(NodeSettings.load(configFile).pekkoConfig());
        var system =
                ActorSystem.create(
                        "bindings", BootstrapSetup.create(config).and(KryoSerializer.setup()));
        try {
            var serialization = SerializationExtension.get(system);

            assertThat(persistedAndMessageTypes())
                    .isNotEmpty()
                    .allSatisfy(type ->
                            assertThat(serialization.serializerFor(type))
                                    .isInstanceOf(KryoSerializer.class));
        } finally {
            system.terminate();
        }
    }

    private static List<Class<?>> persistedAndMessageTypes() {
        var types = new ArrayList<Class<?>>();
        var registry =
                (KryoTypes.Registry)
                        Proxy.newProxyInstance(
                                SerializationTest.class.getClassLoader(),
                                new Class<?>[] {KryoTypes.Registry.class},
                                (_, _, args) -> {
                                    // Only the registry methods for persisted and message types
                                    // take an ID and then a manifest string.
                                    if (args[0] instanceof Integer && args[1] instanceof String) {
                                        types.add((Class<?>) args[2]);
                                    }
                                    return null;
                                });
        new DecisionTypes().register(registry);
        new MessageTypes().register(registry);
        return types;
    }
}
