package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import dev.belay.cluster.ClusterVersion;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmState;
import dev.belay.persistence.kryo.testing.AnyValue;
import dev.belay.persistence.kryo.testing.ReleasedBuild;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.setup.ActorSystemSetup;
import org.apache.pekko.actor.typed.ActorRef;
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
    /** Class names in the last release's jars. They do not follow renames. */
    private static final ClassNames RELEASED_NAMES =
            new ClassNames(
                    "dev.belay.persistence.kryo.KryoSerializer",
                    List.of(
                            "dev.belay.persistence.kryo.ModelTypes",
                            "dev.belay.persistence.kryo.DecisionTypes",
                            "dev.belay.persistence.kryo.MessageTypes"),
                    List.of(
                            "dev.belay.decision.cluster.ClusterState",
                            "dev.belay.decision.server.ServerState",
                            "dev.belay.decision.vm.state.VmState"));

    private static final ClassNames CURRENT_NAMES =
            new ClassNames(
                    KryoSerializer.class.getName(),
                    List.of(
                            ModelTypes.class.getName(),
                            DecisionTypes.class.getName(),
                            MessageTypes.class.getName()),
                    List.of(
                            ClusterState.class.getName(),
                            ServerState.class.getName(),
                            VmState.class.getName()));

    private static final KryoCodec CODEC =
            KryoCodec.of(List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes()));
    private static final int VALUES_OF_EACH = 300;

    private static Node released;
    private static Node present;

    /**
     * @param first how many components the record has always had
     */
    private record Usual(Object record, int first) {}

    private record ClassNames(String serializer, List<String> registrars, List<String> states) {}

    /** One build's serializer, as a node of it has it. */
    private record Node(
            ClassLoader classes,
            ClassNames names,
            ActorSystem system,
            SerializerWithStringManifest serializer,
            Map<Class<?>, Usual> growing)
            implements AutoCloseable {
        static Node of(ClassLoader classes, ClassNames names) throws ReflectiveOperationException {
            var config =
                    ConfigFactory.load()
                            .withValue("belay.kryo.types", ConfigValueFactory.fromIterable(names.registrars()));
            var system =
                    ActorSystem.create(
                            "belay",
                            ActorSystemSetup.create(
                                    BootstrapSetup.create(config).withClassloader(classes),
                                    new VersionSetup(() -> ClusterVersion.OLDEST)));
            var serializer =
                    classes.loadClass(names.serializer())
                            .getConstructor(ExtendedActorSystem.class)
                            .newInstance(system);
            return new Node(
                    classes, names, system, (SerializerWithStringManifest) serializer, new HashMap<>());
        }

        /** What it stores and sends, by the names of that, and all that may be in it by numbers. */
        Map<Object, Class<?>> types() throws ReflectiveOperationException {
            var found = new LinkedHashMap<Object, Class<?>>();
            for (var name : names.registrars()) {
                var registrar = classes.loadClass(name);
                var register =
                        Stream.of(registrar.getInterfaces()[0].getMethods())
                                .filter(method -> Modifier.isAbstract(method.getModifiers()))
                                .findFirst()
                                .orElseThrow();
                var registry =
                        Proxy.newProxyInstance(
                                classes,
                                register.getParameterTypes(),
                                (_, _, arguments) -> {
                                    collect(arguments, found);
                                    return null;
                                });
                register.invoke(registrar.getConstructor().newInstance(), registry);
            }
            return found;
        }

        /** Recognizes a registration by its arguments, as method names may differ between builds. */
        private void collect(Object[] arguments, Map<Object, Class<?>> found) {
            if (!(arguments[0] instanceof Integer id)) {
                return;
            }
            switch (arguments[1]) {
                case String manifest -> {
                    found.put(id, (Class<?>) arguments[2]);
                    found.put(manifest, (Class<?>) arguments[2]);
                }
                case Class<?> type -> found.put(id, type);
                case Record defaults -> {
                    found.put(id, defaults.getClass());
                    growing.put(defaults.getClass(), new Usual(defaults, (int) arguments[2]));
                }
                default -> {}
            }
        }

        /** The same record as nobody could tell it from an older one. */
        Object withoutNews(Object value) {
            var usual = growing.get(value.getClass());
            if (usual == null) {
                return value;
            }
            var layout = RecordLayout.of(value.getClass());
            var values = layout.values(usual.record());
            System.arraycopy(layout.values(value), 0, values, 0, usual.first());
            return layout.create(values);
        }

        AnyValue values() throws ReflectiveOperationException {
            var states = new ArrayList<Class<?>>();
            for (var name : names.states()) {
                states.add(classes.loadClass(name));
            }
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
        released = Node.of(ReleasedBuild.last(), RELEASED_NAMES);
        present = Node.of(ReleasedNodesTest.class.getClassLoader(), CURRENT_NAMES);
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
            if (said == 0 && !isNew(type.getValue())) {
                wrong.put(name, "is never said in a way that the other node knows");
            }
        }
        return wrong;
    }

    private static int needed(Object value) {
        return CODEC.needed(value);
    }

    /** Whether the whole type is new. It may have been renamed, or moved to another package. */
    private static boolean isNew(Class<?> type) throws ReflectiveOperationException {
        var known = released.types();
        return present.types().entrySet().stream()
                .filter(entry -> entry.getValue().equals(type))
                .noneMatch(entry -> known.containsKey(entry.getKey()));
    }

    /** Compares values of two builds by position, because a round trip would undo a swap. */
    private static boolean matches(Object sent, Object read) {
        return switch (sent) {
            case Record _ -> {
                var left = RecordLayout.of(sent.getClass()).values(sent);
                var right = RecordLayout.of(read.getClass()).values(read);
                yield IntStream.range(0, Math.min(left.length, right.length))
                        .allMatch(k -> matches(left[k], right[k]));
            }
            case Optional<?> value ->
                    matches(value.stream().toList(), ((Optional<?>) read).stream().toList());
            case Map<?, ?> map -> matches(map.entrySet(), ((Map<?, ?>) read).entrySet());
            case Map.Entry<?, ?> entry ->
                    read instanceof Map.Entry<?, ?> other
                            && matches(entry.getKey(), other.getKey())
                            && matches(entry.getValue(), other.getValue());
            case Collection<?> items ->
                    read instanceof Collection<?> others
                            && items.size() == others.size()
                            && items.stream().allMatch(item -> hasMatch(item, others));
            case Enum<?> constant -> constant.name().equals(((Enum<?>) read).name());
            case ActorRef<?> _ -> true;
            default -> Objects.deepEquals(sent, read);
        };
    }

    private static boolean hasMatch(Object sent, Collection<?> read) {
        return read.stream().anyMatch(item -> matches(sent, item));
    }

    private static Optional<String> comesBack(Node from, Node to, Object value) {
        try {
            var manifest = from.serializer().manifest(value);
            var read = to.serializer().fromBinary(from.serializer().toBinary(value), manifest);
            if (!matches(value, read)) {
                return Optional.of(value + " was read as " + read);
            }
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
