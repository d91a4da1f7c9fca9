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
 * Makes values of a record's type by chance: of a sealed interface any record, of an enum any
 * constant. So nobody has to think of an example for what is new.
 */
public final class AnyValue {
    private static final List<String> WORDS = List.of("web", "alpha", "bravo", "a-1");
    private static final int TRIES = 1000;

    private final Random random;
    private final Optional<ActorRef<?>> somebody;
    private final List<Class<?>> forVariables;
    private final Predicate<Class<?>> said;

    // Reflection takes longer than all else here.
    private final Map<Class<?>, List<Class<?>>> choices = new HashMap<>();
    private final Map<Class<?>, Constructor<?>> constructors = new HashMap<>();
    private final Map<Class<?>, List<Type>> componentTypes = new HashMap<>();

    private UnaryOperator<Object> made = UnaryOperator.identity();

    /** For values without actors and type variables. */
    public AnyValue(Random random) {
        this.random = random;
        this.somebody = Optional.empty();
        this.forVariables = List.of();
        this.said = _ -> true;
    }

    /**
     * @param somebody whoever is meant where a message names an actor
     * @param forVariables what a type variable may stand for
     * @param said whether nodes ever say a record to each other: some of a sealed interface never
     *     leave their node
     */
    public AnyValue(
            Random random,
            ActorRef<?> somebody,
            List<Class<?>> forVariables,
            Predicate<Class<?>> said) {
        this.said = said;
        this.random = random;
        this.somebody = Optional.of(somebody);
        this.forVariables = forVariables;
    }

    /** A value of which each record has passed through {@code change}. */
    public Object of(Type type, UnaryOperator<Object> change) {
        made = change;
        try {
            return of(type);
        } finally {
            made = UnaryOperator.identity();
        }
    }

    public Object of(Type type) {
        return switch (type) {
            case ParameterizedType of -> ofRaw((Class<?>) of.getRawType(), of);
            case TypeVariable<?> _ -> of(any(forVariables));
            case Class<?> raw -> ofRaw(raw, raw);
            default -> throw new IllegalArgumentException("Expected a class, but got " + type);
        };
    }

    private Object ofRaw(Class<?> raw, Type type) {
        if (raw.isRecord()) {
            return record(raw);
        }
        if (raw.isEnum()) {
            return any(List.of(raw.getEnumConstants()));
        }
        if (raw.isSealed()) {
            return of(any(choices.computeIfAbsent(raw, _ -> records(raw).filter(said).toList())));
        }
        if (raw == Optional.class) {
            return random.nextBoolean() ? Optional.empty() : Optional.of(of(argument(type, 0)));
        }
        if (raw == List.class) {
            return some(argument(type, 0)).toList();
        }
        if (raw == Set.class) {
            return some(argument(type, 0)).collect(Collectors.toUnmodifiableSet());
        }
        if (raw == Map.class) {
            var map = new HashMap<Object, Object>();
            some(argument(type, 0)).forEach(key -> map.put(key, of(argument(type, 1))));
            return Map.copyOf(map);
        }
        if (raw == ActorRef.class) {
            return somebody.orElseThrow();
        }
        return simple(raw);
    }

    private Object simple(Class<?> raw) {
        return switch (raw.getName()) {
            case "java.lang.String" -> any(WORDS);
            case "int", "java.lang.Integer" -> random.nextInt(3);
            case "long", "java.lang.Long" -> (long) random.nextInt(3);
            case "boolean", "java.lang.Boolean" -> random.nextBoolean();
            case "double", "java.lang.Double" -> (double) random.nextInt(3);
            case "java.time.Instant" -> Instant.ofEpochSecond(random.nextInt(), random.nextInt(9));
            case "java.time.Duration" -> Duration.ofMillis(random.nextInt(5000));
            case "java.util.UUID" -> new UUID(random.nextLong(), random.nextLong());
            case "[B" -> new byte[] {(byte) random.nextInt()};
            default -> throw new IllegalArgumentException("Teach AnyValue to make a " + raw);
        };
    }

    /** The records of a sealed interface, and of those below it. */
    private static Stream<Class<?>> records(Class<?> type) {
        return type.isSealed()
                ? Arrays.stream(type.getPermittedSubclasses()).flatMap(AnyValue::records)
                : Stream.of(type);
    }

    private Stream<Object> some(Type type) {
        return IntStream.range(0, random.nextInt(3)).mapToObj(_ -> of(type));
    }

    private static Type argument(Type type, int number) {
        return ((ParameterizedType) type).getActualTypeArguments()[number];
    }

    private <T> T any(List<T> all) {
        return all.get(random.nextInt(all.size()));
    }

    private static Constructor<?> constructor(Class<?> record) {
        try {
            var constructor =
                    record.getDeclaredConstructor(
                            Arrays.stream(record.getRecordComponents())
                                    .map(RecordComponent::getType)
                                    .toArray(Class<?>[]::new));
            constructor.setAccessible(true);
            return constructor;
        } catch (NoSuchMethodException e) {
            throw new IllegalArgumentException("Expected a record, but got " + record, e);
        }
    }

    /** Some records refuse some values: then others are tried. */
    private Object record(Class<?> type) {
        var components =
                componentTypes.computeIfAbsent(
                        type,
                        _ ->
                                Arrays.stream(type.getRecordComponents())
                                        .map(RecordComponent::getGenericType)
                                        .toList());
        var constructor = constructors.computeIfAbsent(type, AnyValue::constructor);
        for (int k = 0; k < TRIES; k++) {
            var values = components.stream().map(this::of).toArray();
            try {
                return made.apply(constructor.newInstance(values));
            } catch (InvocationTargetException _) {
                // Others may do.
            } catch (ReflectiveOperationException e) {
                throw new IllegalArgumentException("Expected to make a " + type, e);
            }
        }
        throw new IllegalArgumentException(
                type + " refuses all that AnyValue makes: teach it what to take");
    }
}
