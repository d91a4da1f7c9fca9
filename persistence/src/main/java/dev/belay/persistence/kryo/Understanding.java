package dev.belay.persistence.kryo;

import dev.belay.cluster.ClusterVersion;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Tells from which cluster version on all nodes understand an object. */
final class Understanding {
    /** By classes and constants of enums; what is not in here was there from the beginning. */
    private final Map<Object, Integer> since = new HashMap<>();

    private final Map<Class<?>, GrowingRecords<?>> growing = new HashMap<>();

    void since(int version, Object news) {
        since.put(news, version);
    }

    void grows(GrowingRecords<?> records) {
        growing.put(records.type(), records);
    }

    Optional<GrowingRecords<?>> growing(Class<?> type) {
        return Optional.ofNullable(growing.get(type));
    }

    /** The first cluster version whose build understands the value and all that is in it. */
    int needed(@Nullable Object value) {
        return switch (value) {
            case Optional<?> optional -> optional.map(this::needed).orElse(ClusterVersion.FIRST);
            case Collection<?> items -> most(items.stream());
            case Map<?, ?> map ->
                    Math.max(most(map.keySet().stream()), most(map.values().stream()));
            case Record part -> {
                var records = growing.get(part.getClass());
                int own = since.getOrDefault(part.getClass(), ClusterVersion.FIRST);
                int grown = records == null ? own : Math.max(own, records.needed(part));
                var values = RecordLayout.of(part.getClass()).values(part);
                yield Math.max(grown, most(Arrays.stream(values)));
            }
            case Enum<?> constant -> since.getOrDefault(constant, ClusterVersion.FIRST);
            case null, default -> ClusterVersion.FIRST;
        };
    }

    private int most(Stream<?> values) {
        return values.mapToInt(this::needed).max().orElse(ClusterVersion.FIRST);
    }
}
