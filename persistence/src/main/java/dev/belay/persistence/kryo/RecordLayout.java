package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.KryoException;
import dev.belay.model.WireNames;
import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Provides cached reflective access to a record's components. A component's position is its index
 * in the declaration, and its wire name is its name in serialized data (see {@link WireNames}).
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
    private final int[] positionsInWireNameOrder;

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
        positionsInWireNameOrder = positionsInWireNameOrder(wireNames);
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

    /** The caller must not modify the array. */
    int[] positionsInWireNameOrder() {
        return positionsInWireNameOrder;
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
