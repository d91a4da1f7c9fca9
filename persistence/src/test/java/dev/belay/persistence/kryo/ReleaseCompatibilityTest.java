package dev.belay.persistence.kryo;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.WireNames;
import dev.belay.persistence.kryo.testing.RandomValueGenerator;
import dev.belay.persistence.kryo.testing.ReleaseClassLoader;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Collection;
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
 * Checks that this build and the previous release can read each other's serialized data, using the
 * release's actual classes. The test uses random samples of the values that may be stored or sent
 * during a rolling update, before the cluster version is upgraded.
 */
@Tag("update")
class ReleaseCompatibilityTest {
    /**
     * The class names in the previous release's jars. Do not update them when a class is renamed.
     */
    private static final ClassNames PREVIOUS_RELEASE_NAMES =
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

    private static final List<KryoTypes> TYPES =
            List.of(new ModelTypes(), new DecisionTypes(), new MessageTypes());
    private static final KryoCodec CODEC = KryoCodec.of(TYPES);
    private static final RecordFormats FORMATS = TypeTable.of(TYPES).formats();
    private static final int SAMPLES_PER_TYPE = 300;

    /** The messages that the previous release sends only below its newest cluster version. */
    private static final Set<String> RETIRED_MANIFESTS = Set.of("node.BackUp");

    private static Node previousReleaseNode;
    private static Node currentNode;

    private record ClassNames(String serializer, List<String> registrars, List<String> states) {}

    /** One build's serializer, configured as on a real node. */
    private record Node(
            ClassLoader classLoader,
            ClassNames names,
            ActorSystem system,
            SerializerWithStringManifest serializer)
            implements AutoCloseable {
        static Node of(ClassLoader classLoader, ClassNames names)
                throws ReflectiveOperationException {
            var config =
                    ConfigFactory.load()
                            .withValue(
                                    "belay.kryo.types",
                                    ConfigValueFactory.fromIterable(names.registrars()));
            var system =
                    ActorSystem.create(
                            "belay",
                            ActorSystemSetup.create(
                                    BootstrapSetup.create(config).withClassloader(classLoader),
                                    new VersionSetup(() -> ClusterVersion.OLDEST)));
            var serializer =
                    classLoader
                            .loadClass(names.serializer())
                            .getConstructor(ExtendedActorSystem.class)
                            .newInstance(system);
            return new Node(classLoader, names, system, (SerializerWithStringManifest) serializer);
        }

        /**
         * Returns all registered types, keyed by class ID. Persisted types and messages have a
         * second entry, keyed by manifest.
         */
        Map<Object, Class<?>> registeredTypes() throws ReflectiveOperationException {
            var typesByKey = new LinkedHashMap<Object, Class<?>>();
            for (var name : names.registrars()) {
                var registrar = classLoader.loadClass(name);
                var registerMethod =
                        Stream.of(registrar.getInterfaces()[0].getMethods())
                                .filter(method -> Modifier.isAbstract(method.getModifiers()))
                                .findFirst()
                                .orElseThrow();
                var registry =
                        Proxy.newProxyInstance(
                                classLoader,
                                registerMethod.getParameterTypes(),
                                (_, _, arguments) -> {
                                    captureRegistration(arguments, typesByKey);
                                    return null;
                                });
                registerMethod.invoke(registrar.getConstructor().newInstance(), registry);
            }
            return typesByKey;
        }

        /**
         * Captures one call to the registry. The kind of call is inferred from its arguments,
         * because method names may differ between builds.
         */
        private void captureRegistration(Object[] arguments, Map<Object, Class<?>> typesByKey) {
            if (!(arguments[0] instanceof Integer id)) {
                return;
            }
            switch (arguments[1]) {
                case String manifest -> {
                    typesByKey.put(id, (Class<?>) arguments[2]);
                    typesByKey.put(manifest, (Class<?>) arguments[2]);
                }
                case Class<?> type -> typesByKey.put(id, type);
                case Record defaults -> typesByKey.put(id, defaults.getClass());
                default -> {}
            }
        }

        RandomValueGenerator valueGenerator() throws ReflectiveOperationException {
            var stateTypes = new ArrayList<Class<?>>();
            for (var name : names.states()) {
                stateTypes.add(classLoader.loadClass(name));
            }
            return new RandomValueGenerator(
                    new Random(1),
                    Adapter.toTyped(system.deadLetters()),
                    stateTypes,
                    Set.copyOf(registeredTypes().values())::contains);
        }

        @Override
        public void close() {
            system.terminate();
        }
    }

    @BeforeAll
    static void start() throws Exception {
        previousReleaseNode =
                Node.of(ReleaseClassLoader.forPreviousRelease(), PREVIOUS_RELEASE_NAMES);
        currentNode = Node.of(ReleaseCompatibilityTest.class.getClassLoader(), CURRENT_NAMES);
    }

    @AfterAll
    static void stop() throws IOException {
        previousReleaseNode.close();
        currentNode.close();
        ((ReleaseClassLoader) previousReleaseNode.classLoader()).close();
    }

    @Test
    void previousReleaseReadsValuesFromCurrentBuild() throws Exception {
        assertThat(roundTripFailures(currentNode, previousReleaseNode))
                .as(
                        "declare new types in a KryoTypes with since(…), and new components with @Since")
                .isEmpty();
    }

    @Test
    void currentBuildReadsValuesFromPreviousRelease() throws Exception {
        assertThat(roundTripFailures(previousReleaseNode, currentNode)).isEmpty();
    }

    /**
     * Sends random values from one node to the other and back. Returns the first error for each
     * manifest.
     */
    private static Map<String, String> roundTripFailures(Node from, Node to) throws Exception {
        var failures = new TreeMap<String, String>();
        var generator = from.valueGenerator();
        for (var registration : from.registeredTypes().entrySet()) {
            if (!(registration.getKey() instanceof String manifest)
                    || RETIRED_MANIFESTS.contains(manifest)) {
                continue;
            }
            int sentCount = 0;
            for (int i = 0; i < SAMPLES_PER_TYPE; i++) {
                // The previous release can read a value only if the components added since that
                // release have their implied values. That is rare in random values, so reset them
                // in
                // half of the samples.
                var value =
                        i % 2 == 0 || from != currentNode
                                ? generator.generate(registration.getValue())
                                : generator.generate(
                                        registration.getValue(),
                                        ReleaseCompatibilityTest::withoutNewAdditions);
                if (from != currentNode || requiredVersion(value) <= ClusterVersion.OLDEST) {
                    sentCount++;
                    roundTripError(from, to, value)
                            .ifPresent(error -> failures.putIfAbsent(manifest, error));
                }
            }
            if (sentCount == 0 && !isNewSincePreviousRelease(registration.getValue())) {
                failures.put(
                        manifest, "no sample is writable in a format that the other node supports");
            }
        }
        return failures;
    }

    private static Object withoutNewAdditions(Object record) {
        var format = FORMATS.formatOf(record.getClass());
        var values = format.defaults();
        int releasedCount = format.layout().countInVersion(ClusterVersion.OLDEST);
        System.arraycopy(format.layout().values(record), 0, values, 0, releasedCount);
        return format.create(values, releasedCount);
    }

    private static int requiredVersion(Object value) {
        return CODEC.requiredVersion(value);
    }

    /**
     * Types are matched by class ID or manifest, because a class may have been renamed or moved.
     */
    private static boolean isNewSincePreviousRelease(Class<?> type)
            throws ReflectiveOperationException {
        var previousTypes = previousReleaseNode.registeredTypes();
        return currentNode.registeredTypes().entrySet().stream()
                .filter(entry -> entry.getValue().equals(type))
                .noneMatch(entry -> previousTypes.containsKey(entry.getKey()));
    }

    /**
     * Compares a sent value with the value that the other build read. Record components are
     * compared by position. This detects swapped components, which a round trip would hide by
     * swapping them back.
     */
    private static boolean hasSameContent(Object sent, Object received) {
        return switch (sent) {
            case Record _ when received instanceof Record -> {
                var sentValues = RecordLayout.of(sent.getClass()).values(sent);
                var receivedValues = RecordLayout.of(received.getClass()).values(received);
                yield IntStream.range(0, Math.min(sentValues.length, receivedValues.length))
                        .allMatch(i -> hasSameContent(sentValues[i], receivedValues[i]));
            }
            case Optional<?> value ->
                    hasSameContent(
                            value.stream().toList(), ((Optional<?>) received).stream().toList());
            case Map<?, ?> map -> hasSameContent(map.entrySet(), ((Map<?, ?>) received).entrySet());
            case Map.Entry<?, ?> entry ->
                    received instanceof Map.Entry<?, ?> receivedEntry
                            && hasSameContent(entry.getKey(), receivedEntry.getKey())
                            && hasSameContent(entry.getValue(), receivedEntry.getValue());
            case Collection<?> items ->
                    received instanceof Collection<?> receivedItems
                            && items.size() == receivedItems.size()
                            && items.stream().allMatch(item -> hasMatch(item, receivedItems));
            case Enum<?> constant ->
                    WireNames.of(constant).equals(WireNames.of((Enum<?>) received));
            case ActorRef<?> _ -> true;
            default -> Objects.deepEquals(sent, received);
        };
    }

    private static boolean hasMatch(Object sent, Collection<?> received) {
        return received.stream().anyMatch(item -> hasSameContent(sent, item));
    }

    private static Optional<String> roundTripError(Node from, Node to, Object value) {
        try {
            var manifest = from.serializer().manifest(value);
            var received = to.serializer().fromBinary(from.serializer().toBinary(value), manifest);
            if (!hasSameContent(value, received)) {
                return Optional.of(value + " was read as " + received);
            }
            var returned =
                    from.serializer()
                            .fromBinary(
                                    to.serializer().toBinary(received),
                                    to.serializer().manifest(received));
            return returned.equals(value)
                    ? Optional.empty()
                    : Optional.of(value + " came back as " + returned);
        } catch (IOException | RuntimeException e) {
            return Optional.of(value + ": " + e);
        }
    }
}
