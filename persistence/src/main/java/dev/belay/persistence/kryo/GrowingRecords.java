package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import dev.belay.cluster.ClusterVersion;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.Collection;
import java.util.Objects;
import java.util.TreeSet;

/**
 * Bytes of a record that gets more components in later versions. They begin with the number of
 * components, which follow in the order of their declaration.
 *
 * <p>A component that was added later is left out while it, and all after it, are as usual. So an
 * older node reads what a newer one wrote, as long as nobody uses what is new. If somebody does,
 * the older node says so instead of forgetting it.
 */
final class GrowingRecords<R extends Record> extends Serializer<R> {
    private final Class<R> type;
    private final RecordComponent[] components;
    private final Object[] usual;
    private final Constructor<R> constructor;
    private final int first;

    /** How many components each cluster version has, from the second on. */
    private final int[] later;

    /**
     * @param usual has the values of components that the bytes lack
     * @param first how many components have always been there
     */
    GrowingRecords(R usual, int first, int... later) {
        type = classOf(usual);
        components = type.getRecordComponents();
        this.later = later.clone();
        int known = later.length == 0 ? first : later[later.length - 1];
        if (known != components.length) {
            throw new IllegalArgumentException(
                    "%s is registered with %d components but has %d. Add the component count for cluster version %d to its registration"
                            .formatted(
                                    type.getSimpleName(),
                                    known,
                                    components.length,
                                    ClusterVersion.NEWEST));
        }
        this.usual = Arrays.stream(components).map(part -> value(part, usual)).toArray();
        this.first = first;
        try {
            constructor =
                    type.getDeclaredConstructor(
                            Arrays.stream(components)
                                    .map(RecordComponent::getType)
                                    .toArray(Class<?>[]::new));
        } catch (NoSuchMethodException e) {
            throw new IllegalStateException(type + " is not a record", e);
        }
        constructor.setAccessible(true);
    }

    @SuppressWarnings("unchecked") // the class of an object is that of its type
    private static <R> Class<R> classOf(R object) {
        return (Class<R>) object.getClass();
    }

    static Object value(RecordComponent component, Object of) {
        return value(component.getAccessor(), of);
    }

    static Object value(Method accessor, Object of) {
        try {
            accessor.setAccessible(true);
            return accessor.invoke(of);
        } catch (ReflectiveOperationException e) {
            throw new KryoException("Cannot read " + accessor, e);
        }
    }

    @Override
    public void write(Kryo kryo, Output out, R object) {
        var values = Arrays.stream(components).map(part -> value(part, object)).toArray();
        int written = values.length;
        while (written > first && Objects.equals(values[written - 1], usual[written - 1])) {
            written--;
        }
        out.writeVarInt(written, true);
        for (int k = 0; k < written; k++) {
            kryo.writeObject(out, values[k], serializer(kryo, k));
        }
    }

    @Override
    public R read(Kryo kryo, Input in, Class<? extends R> wanted) {
        int written = in.readVarInt(true);
        if (written < first || written > components.length) {
            throw new KryoException(
                    "Expected %d to %d fields of %s, but got %d%s"
                            .formatted(
                                    first,
                                    components.length,
                                    type.getSimpleName(),
                                    written,
                                    written > first
                                            ? " (written by a newer version of Belay)"
                                            : ""));
        }
        var values = usual.clone();
        for (int k = 0; k < written; k++) {
            values[k] = kryo.readObject(in, components[k].getType(), serializer(kryo, k));
        }
        return made(values);
    }

    Class<R> type() {
        return type;
    }

    /** The first cluster version that has all components of this record that are not as usual. */
    int needed(Record object) {
        int used = components.length;
        while (used > first
                && Objects.equals(value(components[used - 1], object), usual[used - 1])) {
            used--;
        }
        int version = ClusterVersion.FIRST;
        for (int known = first; known < used; version++) {
            known = later[version - ClusterVersion.FIRST];
        }
        return version;
    }

    /** Writes the record as before it could grow, for {@link #readSorted}. */
    void writeSorted(Kryo kryo, Output out, R object, Collection<String> names) {
        for (var name : new TreeSet<>(names)) {
            var component = components[position(name)];
            var of = component.getType();
            var value = value(component, object);
            if (of.isPrimitive()) {
                kryo.writeObject(out, value);
            } else if (kryo.isFinal(of)) {
                kryo.writeObjectOrNull(out, value, of);
            } else {
                kryo.writeClassAndObject(out, value);
            }
        }
    }

    /**
     * Reads what {@link com.esotericsoftware.kryo.serializers.RecordSerializer} wrote before the
     * record could grow: a value for each of {@code names}, in alphabetical order.
     */
    R readSorted(Kryo kryo, Input in, Collection<String> names) {
        var values = usual.clone();
        for (var name : new TreeSet<>(names)) {
            int k = position(name);
            var of = components[k].getType();
            values[k] =
                    of.isPrimitive()
                            ? kryo.readObject(in, of)
                            : kryo.isFinal(of)
                                    ? kryo.readObjectOrNull(in, of)
                                    : kryo.readClassAndObject(in);
        }
        return made(values);
    }

    private int position(String name) {
        for (int k = 0; k < components.length; k++) {
            if (components[k].getName().equals(name)) {
                return k;
            }
        }
        throw new IllegalArgumentException(type.getSimpleName() + " has no component " + name);
    }

    private R made(Object[] values) {
        try {
            return constructor.newInstance(values);
        } catch (ReflectiveOperationException e) {
            throw new KryoException("Cannot instantiate " + type.getSimpleName(), e);
        }
    }

    private Serializer<?> serializer(Kryo kryo, int component) {
        return kryo.getSerializer(components[component].getType());
    }
}
