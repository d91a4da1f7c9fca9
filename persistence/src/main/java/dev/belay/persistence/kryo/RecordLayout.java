package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.KryoException;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.Since;
import dev.belay.model.WireNames;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Provides cached reflective access to a record's components. A component's position is its index
 * in the declaration, and its wire name is its name in serialized data (see {@link WireNames}).
 * Components with {@link Since} are additions.
 */
final class RecordLayout {
    private static final ClassValue<RecordLayout> CACHE =
            new ClassValue<>() {
                @Override
                protected RecordLayout computeValue(Class<?> type) {
                    return new RecordLayout(type);
                }
            };

    private final List<String> wireNames;
    private final Method[] accessors;
    private final Constructor<?> constructor;

    /** The cluster version that added each component. The values never decrease. */
    private final int[] versions;

    private final int originalCount;
    private final int[] serializedOrder;

    private RecordLayout(Class<?> type) {
        var components = type.getRecordComponents();
        wireNames = Stream.of(components).map(WireNames::of).toList();
        if (Set.copyOf(wireNames).size() < components.length) {
            throw new IllegalArgumentException(type + " has duplicate wire names: " + wireNames);
        }
        accessors = Stream.of(components).map(RecordComponent::getAccessor).toArray(Method[]::new);
        AccessibleObject.setAccessible(accessors, true);
        var types = Stream.of(components).map(RecordComponent::getType).toArray(Class<?>[]::new);
        try {
            constructor = type.getDeclaredConstructor(types);
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException(type + " is not a record", e);
        }
        constructor.setAccessible(true);
        versions = Stream.of(components).mapToInt(RecordLayout::versionOf).toArray();
        for (int i = 0; i < versions.length; i++) {
            if (versions[i] < versionWithCount(i) || versions[i] > ClusterVersion.NEWEST) {
                throw new IllegalArgumentException(
                        "The component '%s' of %s needs @Since with a version from %d to %d. Add new components at the end"
                                .formatted(
                                        wireNames.get(i),
                                        type.getName(),
                                        versionWithCount(i),
                                        ClusterVersion.NEWEST));
            }
        }
        originalCount = countInVersion(ClusterVersion.FIRST);
        serializedOrder =
                IntStream.concat(
                                IntStream.of(
                                        positionsInWireNameOrder(
                                                wireNames.subList(0, originalCount))),
                                IntStream.range(originalCount, versions.length))
                        .toArray();
    }

    private static int versionOf(RecordComponent component) {
        var since = component.getAnnotation(Since.class);
        return since == null ? ClusterVersion.FIRST : since.value();
    }

    static RecordLayout of(Class<?> type) {
        return CACHE.get(type);
    }

    int componentCount() {
        return accessors.length;
    }

    Class<?> componentType(int position) {
        return accessors[position].getReturnType();
    }

    List<String> wireNames() {
        return wireNames;
    }

    /** Returns the number of components that are not additions. */
    int originalCount() {
        return originalCount;
    }

    boolean hasAdditions() {
        return originalCount < versions.length;
    }

    /** Returns the number of components that the record has in a cluster version. */
    int countInVersion(int version) {
        int count = versions.length;
        while (count > 0 && versions[count - 1] > version) {
            count--;
        }
        return count;
    }

    /** Returns the first cluster version in which the record has at least this many components. */
    int versionWithCount(int count) {
        return count == 0 ? ClusterVersion.FIRST : versions[count - 1];
    }

    /**
     * Returns the positions of the original components in the order of their wire names, and then
     * those of the additions. The caller must not modify the array.
     */
    int[] serializedOrder() {
        return serializedOrder;
    }

    int[] positionsInWireNameOrder(List<String> names) {
        if (!wireNames.containsAll(names)) {
            throw new IllegalArgumentException(
                    "%s has the wire names %s, but needs %s"
                            .formatted(constructor.getName(), wireNames, names));
        }
        return names.stream().sorted().mapToInt(wireNames::indexOf).toArray();
    }

    Object[] values(Object record) {
        var values = new Object[accessors.length];
        try {
            for (int i = 0; i < values.length; i++) {
                values[i] = accessors[i].invoke(record);
            }
        } catch (ReflectiveOperationException e) {
            throw new KryoException("Cannot read " + constructor.getName(), e);
        }
        return values;
    }

    Object create(Object[] values) {
        try {
            return constructor.newInstance(values);
        } catch (ReflectiveOperationException e) {
            throw new KryoException("Cannot instantiate " + constructor.getName(), e);
        }
    }
}
