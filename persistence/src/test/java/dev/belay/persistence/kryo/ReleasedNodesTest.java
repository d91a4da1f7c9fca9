package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import dev.belay.cluster.ClusterVersion;
import dev.belay.persistence.kryo.testing.AnyValue;
import dev.belay.persistence.kryo.testing.ReleasedBuild;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.serialization.SerializerWithStringManifest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Nodes of the release before this one, whose own classes are at work here, understand all that
 * this build stores and sends until the cluster has the next version; and this build understands
 * them.
 */
@Tag("update")
class ReleasedNodesTest {
    private static final List<String> TYPES =
            List.of(
                    "dev.belay.persistence.kryo.ModelTypes",
                    "dev.belay.persistence.kryo.DecisionTypes",
                    "dev.belay.persistence.kryo.MessageTypes");

    private static final int VALUES_OF_EACH = 300;

    private static Node released;
    private static Node present;

    /**
     * @param first how many components the record has always had
     */
    private record Usual(Object record, int first) {}

    /** One build's serializer, as a node of it has it. */
    private record Node(
            ClassLoader classes,
            ActorSystem system,
            SerializerWithStringManifest serializer,
            Map<Class<?>, Usual> growing)
            implements AutoCloseable {
        static Node of(ClassLoader classes) throws ReflectiveOperationException {
            var config =
                    ConfigFactory.load()
                            .withValue("belay.kryo.types", ConfigValueFactory.fromIterable(TYPES));
            var system =
                    ActorSystem.create(
                            "belay",
                            ActorSystemSetup.create(
                                    BootstrapSetup.create(config).withClassloader(classes),
                                    new VersionSetup(() -> ClusterVersion.OLDEST)));
            var serializer =
                    classes.loadClass("dev.belay.persistence.kryo.KryoSerializer")
                            .getConstructor(ExtendedActorSystem.class)
                            .newInstance(system);
            return new Node(
                    classes, system, (SerializerWithStringManifest) serializer, new HashMap<>());
        }

        /** What it stores and sends, by the names of that, and all that may be in it by numbers. */
        Map<Object, Class<?>> types() throws ReflectiveOperationException {
            var found = new LinkedHashMap<Object, Class<?>>();
            var registry = classes.loadClass("dev.belay.persistence.kryo.KryoTypes$Registry");
            var list =
                    Proxy.newProxyInstance(
                            classes,
                            new Class<?>[] {registry},
                            (_, method, values) -> {
                                switch (method.getName()) {
                                    case "persisted", "message" -> {
                                        found.put(values[0], (Class<?>) values[2]);
                                        found.put(values[1], (Class<?>) values[2]);
                                    }
                                    case "part" -> found.put(values[0], (Class<?>) values[1]);
                                    case "growing" -> {
                                        found.put(values[0], values[1].getClass());
                                        growing.put(
                                                values[1].getClass(),
                                                new Usual(values[1], (int) values[2]));
                                    }
                                    default -> {}
                                }
                                return null;
                            });
            for (var name : TYPES) {
                var types = classes.loadClass(name).getConstructor().newInstance();
                types.getClass().getMethod("register", registry).invoke(types, list);
            }
            return found;
        }

        /** The same record as nobody could tell it from an older one. */
        Object withoutNews(Object value) {
            var usual = growing.get(value.getClass());
            if (usual == null) {
                return value;
            }
            var components = value.getClass().getRecordComponents();
            try {
                var values = new Object[components.length];
                for (int k = 0; k < values.length; k++) {
                    values[k] =
                            GrowingRecords.value(
                                    components[k], k < usual.first() ? value : usual.record());
                }
                var constructor =
                        value.getClass()
                                .getDeclaredConstructor(
                                        Arrays.stream(components)
                                                .map(RecordComponent::getType)
                                                .toArray(Class<?>[]::new));
                constructor.setAccessible(true);
                return constructor.newInstance(values);
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException(e);
            }
        }

        AnyValue values() throws ReflectiveOperationException {
            var states =
                    List.<Class<?>>of(
                            classes.loadClass("dev.belay.decision.cluster.ClusterState"),
                            classes.loadClass("dev.belay.decision.server.ServerState"),
                            classes.loadClass("dev.belay.decision.vm.state.VmState"));
            return new AnyValue(
                    new Random(1),
                    Adapter.toTyped(system.deadLetters()),
                    states,
                    Set.copyOf(types().values())::contains);
        }

        @Override
        public void close() {
            system.terminate();
        }
    }

    @BeforeAll
    static void start() throws Exception {
        released = Node.of(ReleasedBuild.last());
        present = Node.of(ReleasedNodesTest.class.getClassLoader());
    }

    @AfterAll
    static void stop() throws IOException {
        released.close();
        present.close();
        ((ReleasedBuild) released.classes()).close();
    }

    @Test
    void nodesOfTheLastReleaseUnderstandThisBuild() throws Exception {
        assertThat(notUnderstood(present, released))
                .as("say in a KryoTypes with since(…) or growing(…) what older nodes do not know")
                .isEmpty();
    }

    @Test
    void thisBuildUnderstandsNodesOfTheLastRelease() throws Exception {
        assertThat(notUnderstood(released, present)).isEmpty();
    }

    /** What comes back from the other node as something else, or not at all; by its name. */
    private static Map<String, String> notUnderstood(Node from, Node to) throws Exception {
        var wrong = new TreeMap<String, String>();
        var values = from.values();
        for (var type : from.types().entrySet()) {
            if (!(type.getKey() instanceof String name)) {
                continue;
            }
            int said = 0;
            for (int k = 0; k < VALUES_OF_EACH; k++) {
                // Of what has many new components, hardly any value would have none of them.
                var value =
                        k % 2 == 0
                                ? values.of(type.getValue())
                                : values.of(type.getValue(), from::withoutNews);
                if (from != present || needed(value) <= ClusterVersion.OLDEST) {
                    said++;
                    comesBack(from, to, value).ifPresent(why -> wrong.putIfAbsent(name, why));
                }
            }
            if (said == 0 && !isNew(name, type.getValue())) {
                wrong.put(name, "is never said in a way that the other node knows");
            }
        }
        return wrong;
    }

    private static int needed(Object value) {
        return KryoSerializer.codec(Adapter.toTyped(present.system())).needed(value);
    }

    /** Whether the whole type is new. It may have been renamed, or moved to another package. */
    private static boolean isNew(String manifest, Class<?> type)
            throws ReflectiveOperationException {
        var known = released.types();
        var name = type.getName().substring(type.getPackageName().length());
        return !known.containsKey(manifest)
                && known.values().stream().noneMatch(old -> old.getName().endsWith(name));
    }

    private static Optional<String> comesBack(Node from, Node to, Object value) {
        try {
            var manifest = from.serializer().manifest(value);
            var read = to.serializer().fromBinary(from.serializer().toBinary(value), manifest);
            var back =
                    from.serializer()
                            .fromBinary(
                                    to.serializer().toBinary(read), to.serializer().manifest(read));
            return back.equals(value)
                    ? Optional.empty()
                    : Optional.of(value + " came back as " + back);
        } catch (IOException | RuntimeException e) {
            return Optional.of(value + ": " + e);
        }
    }
}
