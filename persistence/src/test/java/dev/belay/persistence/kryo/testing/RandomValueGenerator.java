package dev.belay.persistence.kryo.testing;

import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * Generates random values of records, sealed interfaces and enums, so that tests cover new types
 * without handwritten samples.
 */
public final class RandomValueGenerator {
    private static final List<String> SAMPLE_STRINGS = List.of("web", "alpha", "bravo", "a-1");
    private static final int MAX_ATTEMPTS = 1000;

    private final Random random;
    private final Optional<ActorRef<?>> actorRef;
    private final List<Class<?>> typeVariableCandidates;
    private final Predicate<Class<?>> subtypeFilter;

    // Cached because reflection dominates the running time.
    private final Map<Class<?>, List<Class<?>>> subtypes = new HashMap<>();
    private final Map<Class<?>, Constructor<?>> constructors = new HashMap<>();
    private final Map<Class<?>, List<Type>> componentTypes = new HashMap<>();

    private UnaryOperator<Object> recordTransform = UnaryOperator.identity();

    /** Creates a generator for types without actor references or type variables. */
    public RandomValueGenerator(Random random) {
        this.random = random;
        this.actorRef = Optional.empty();
        this.typeVariableCandidates = List.of();
        this.subtypeFilter = _ -> true;
    }

    /**
     * Creates a generator for messages.
     *
     * @param actorRef the value of every actor reference
     * @param typeVariableCandidates the types to substitute for type variables
     * @param subtypeFilter selects the subtypes of sealed interfaces to generate; use it to exclude
     *     types that are never serialized
     */
    public RandomValueGenerator(
            Random random,
            ActorRef<?> actorRef,
            List<Class<?>> typeVariableCandidates,
            Predicate<Class<?>> subtypeFilter) {
        this.subtypeFilter = subtypeFilter;
        this.random = random;
        this.actorRef = Optional.of(actorRef);
        this.typeVariableCandidates = typeVariableCandidates;
    }

    /** Generates a value, applying the transform to every record in it. */
    public Object generate(Type type, UnaryOperator<Object> transform) {
        recordTransform = transform;
        try {
            return generate(type);
        } finally {
            recordTransform = UnaryOperator.identity();
        }
    }

    public Object generate(Type type) {
        return switch (type) {
            case ParameterizedType parameterized ->
                    generateForClass((Class<?>) parameterized.getRawType(), parameterized);
            case TypeVariable<?> _ -> generate(pickRandom(typeVariableCandidates));
            case Class<?> rawType -> generateForClass(rawType, rawType);
            default -> throw new IllegalArgumentException("Expected a class, but got " + type);
        };
    }

    private Object generateForClass(Class<?> rawType, Type type) {
        if (rawType.isRecord()) {
            return generateRecord(rawType);
        }
        if (rawType.isEnum()) {
            return pickRandom(List.of(rawType.getEnumConstants()));
        }
        if (rawType.isSealed()) {
            return generate(
                    pickRandom(
                            subtypes.computeIfAbsent(
                                    rawType,
                                    _ -> leafSubtypes(rawType).filter(subtypeFilter).toList())));
        }
        if (rawType == Optional.class) {
            return random.nextBoolean()
                    ? Optional.empty()
                    : Optional.of(generate(typeArgument(type, 0)));
        }
        if (rawType == List.class) {
            return generateElements(typeArgument(type, 0)).toList();
        }
        if (rawType == Set.class) {
            return generateElements(typeArgument(type, 0)).collect(Collectors.toUnmodifiableSet());
        }
        if (rawType == Map.class) {
            var map = new HashMap<Object, Object>();
            generateElements(typeArgument(type, 0))
                    .forEach(key -> map.put(key, generate(typeArgument(type, 1))));
            return Map.copyOf(map);
        }
        if (rawType == ActorRef.class) {
            return actorRef.orElseThrow();
        }
        return generateScalar(rawType);
    }

    private Object generateScalar(Class<?> rawType) {
        return switch (rawType.getName()) {
            case "java.lang.String" -> pickRandom(SAMPLE_STRINGS);
            case "int", "java.lang.Integer" -> random.nextInt(3);
            case "long", "java.lang.Long" -> (long) random.nextInt(3);
            case "boolean", "java.lang.Boolean" -> random.nextBoolean();
            case "double", "java.lang.Double" -> (double) random.nextInt(3);
            case "java.time.Instant" -> Instant.ofEpochSecond(random.nextInt(), random.nextInt(9));
            case "java.time.Duration" -> Duration.ofMillis(random.nextInt(5000));
            case "java.util.UUID" -> new UUID(random.nextLong(), random.nextLong());
            case "[B" -> new byte[] {(byte) random.nextInt()};
            default ->
                    throw new IllegalArgumentException(
                            "RandomValueGenerator does not support " + rawType);
        };
    }

    private static Stream<Class<?>> leafSubtypes(Class<?> type) {
        return type.isSealed()
                ? Arrays.stream(type.getPermittedSubclasses())
                        .flatMap(RandomValueGenerator::leafSubtypes)
                : Stream.of(type);
    }

    private Stream<Object> generateElements(Type type) {
        return IntStream.range(0, random.nextInt(3)).mapToObj(_ -> generate(type));
    }

    private static Type typeArgument(Type type, int index) {
        return ((ParameterizedType) type).getActualTypeArguments()[index];
    }

    private <T> T pickRandom(List<T> candidates) {
        return candidates.get(random.nextInt(candidates.size()));
    }

    private static Constructor<?> canonicalConstructor(Class<?> type) {
        try {
            var constructor =
                    type.getDeclaredConstructor(
                            Arrays.stream(type.getRecordComponents())
                                    .map(RecordComponent::getType)
                                    .toArray(Class<?>[]::new));
            constructor.setAccessible(true);
            return constructor;
        } catch (NoSuchMethodException e) {
            throw new IllegalArgumentException("Expected a record, but got " + type, e);
        }
    }

    private Object generateRecord(Class<?> type) {
        var components =
                componentTypes.computeIfAbsent(
                        type,
                        _ ->
                                Arrays.stream(type.getRecordComponents())
                                        .map(RecordComponent::getGenericType)
                                        .toList());
        var constructor =
                constructors.computeIfAbsent(type, RandomValueGenerator::canonicalConstructor);
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            var values = components.stream().map(this::generate).toArray();
            try {
                return recordTransform.apply(constructor.newInstance(values));
            } catch (InvocationTargetException _) {
                // The constructor rejected the random arguments, so try others.
            } catch (ReflectiveOperationException e) {
                throw new IllegalArgumentException("Cannot instantiate " + type, e);
            }
        }
        throw new IllegalArgumentException(
                type
                        + " rejected all generated arguments; add valid values to RandomValueGenerator");
    }
}
