package dev.belay.persistence.kryo;

import dev.belay.cluster.version.ClusterVersion;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Determines the lowest cluster version (the feature level that all nodes support) at which a given
 * object can be deserialized.
 */
final class VersionRequirements {
    /**
     * The cluster version that introduced each class or enum constant. A missing entry means the
     * first version.
     */
    private final Map<Object, Integer> introducedIn = new HashMap<>();

    private final Map<Class<?>, ExtensibleRecordSerializer<?>> extensibleSerializers =
            new HashMap<>();

    void setIntroducedIn(int version, Object typeOrConstant) {
        introducedIn.put(typeOrConstant, version);
    }

    void addExtensibleSerializer(ExtensibleRecordSerializer<?> serializer) {
        extensibleSerializers.put(serializer.type(), serializer);
    }

    Optional<ExtensibleRecordSerializer<?>> extensibleSerializer(Class<?> type) {
        return Optional.ofNullable(extensibleSerializers.get(type));
    }

    /** Returns the lowest cluster version that supports the value and everything nested in it. */
    int requiredVersion(@Nullable Object value) {
        return switch (value) {
            case Optional<?> optional ->
                    optional.map(this::requiredVersion).orElse(ClusterVersion.FIRST);
            case Collection<?> items -> maxRequiredVersion(items.stream());
            case Map<?, ?> map ->
                    Math.max(
                            maxRequiredVersion(map.keySet().stream()),
                            maxRequiredVersion(map.values().stream()));
            case Record record -> {
                var serializer = extensibleSerializers.get(record.getClass());
                int typeVersion =
                        introducedIn.getOrDefault(record.getClass(), ClusterVersion.FIRST);
                int recordVersion =
                        serializer == null
                                ? typeVersion
                                : Math.max(typeVersion, serializer.requiredVersion(record));
                var values = RecordLayout.of(record.getClass()).values(record);
                // An omitted component may have a type that older nodes lack.
                int count = serializer == null ? values.length : serializer.countToWrite(values);
                yield Math.max(recordVersion, maxRequiredVersion(Arrays.stream(values, 0, count)));
            }
            case Enum<?> constant -> introducedIn.getOrDefault(constant, ClusterVersion.FIRST);
            case null, default -> ClusterVersion.FIRST;
        };
    }

    private int maxRequiredVersion(Stream<?> values) {
        return values.mapToInt(this::requiredVersion).max().orElse(ClusterVersion.FIRST);
    }
}
