package dev.belay.system;

import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.Projection;
import dev.belay.cluster.Singletons;
import dev.belay.node.Projections;
import dev.belay.persistence.kryo.DecisionTypes;
import dev.belay.persistence.kryo.KryoCodec;
import dev.belay.persistence.kryo.ModelTypes;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.platform.commons.support.ReflectionSupport;

/** The property that makes trimming safe for the read models. */
public final class ProjectionCheck {
    private ProjectionCheck() {}

    /**
     * Returns all fields of a projection as plain values, so that none can be left out of a
     * checkpoint.
     */
    private static Object contentsOf(Object value) {
        return switch (value) {
            case Map<?, ?> map ->
                    map.entrySet().stream()
                            .collect(
                                    toMap(
                                            Map.Entry::getKey,
                                            entry -> contentsOf(entry.getValue())));
            case Set<?> set -> Set.copyOf(set);
            case Collection<?> items -> items.stream().map(ProjectionCheck::contentsOf).toList();
            case Record _, Enum<?> _ -> value;
            case Singletons singletons -> Singletons.ALL.stream().map(singletons::state).toList();
            default ->
                    !value.getClass().getName().startsWith("dev.belay.")
                            ? value
                            : Stream.of(value.getClass().getDeclaredFields())
                                    .filter(field -> !Modifier.isStatic(field.getModifiers()))
                                    .collect(
                                            toMap(
                                                    Field::getName,
                                                    field ->
                                                            contentsOf(
                                                                    ReflectionSupport
                                                                            .tryToReadFieldValue(
                                                                                    field, value)
                                                                            .getOrThrow(
                                                                                    IllegalStateException
                                                                                            ::new))));
        };
    }

    private static Stream<String> differences(
            String path, @Nullable Object actual, @Nullable Object expected) {
        if (Objects.equals(actual, expected)) {
            return Stream.empty();
        }
        return actual instanceof Map<?, ?> left && expected instanceof Map<?, ?> right
                ? Stream.concat(left.keySet().stream(), right.keySet().stream())
                        .distinct()
                        .flatMap(
                                key -> differences(path + "/" + key, left.get(key), right.get(key)))
                : Stream.of("%s is %s instead of %s".formatted(path, actual, expected));
    }

    static Projection replay(Projection projection, List<JournalFeed.Entry> entries) {
        entries.forEach(projection::apply);
        var _ = projection.save(); // This ends the last commit.
        return projection;
    }

    /** A running node may be anywhere before the checkpoint when it meets trimmed events. */
    public static void assertCheckpointAndTailEqualFullReplay(
            List<JournalFeed.Entry> entries, long seed, int count) {
        var codec = KryoCodec.of(List.of(new ModelTypes(), new DecisionTypes()));
        var random = new Random(seed);
        // A checkpoint is never inside one write, and a write belongs to one entity.
        var boundaries =
                IntStream.range(1, entries.size())
                        .filter(i ->
                                !entries.get(i)
                                        .persistenceId()
                                        .equals(entries.get(i - 1).persistenceId()))
                        .toArray();
        Projections.ALL.forEach((name, factory) -> {
            var expected = contentsOf(replay(factory.get(), entries));
            for (int i = 0; i < count; i++) {
                int split = boundaries[random.nextInt(boundaries.length)];
                var records =
                        replay(factory.get(), entries.subList(0, split)).save().stream()
                                .map(record ->
                                        assertDoesNotThrow(() ->
                                                codec.fromBytes(
                                                        codec.toBytes(record),
                                                        codec.manifest(record))))
                                .toList();
                var restored =
                        replay(
                                factory.get(),
                                entries.subList(
                                        0, random.nextBoolean() ? 0 : random.nextInt(split)));

                restored.restore(records);

                var actual = contentsOf(replay(restored, entries.subList(split, entries.size())));
                assertThat(differences(name, actual, expected))
                        .as("seed %d, split at %d", seed, split)
                        .isEmpty();
            }
        });
    }
}
