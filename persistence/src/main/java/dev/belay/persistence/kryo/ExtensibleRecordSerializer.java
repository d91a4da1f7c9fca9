package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import dev.belay.cluster.version.ClusterVersion;
import java.util.Objects;

/**
 * Serializes a record that gains components in later versions. The format is the number of
 * components, followed by their values in declaration order.
 *
 * <p>Trailing components are omitted if they were added after the first version and have their
 * default values. A node on an earlier version can therefore read the record as long as all newer
 * components have their defaults. Otherwise, that node throws an exception instead of dropping
 * data.
 */
final class ExtensibleRecordSerializer<R extends Record> extends Serializer<R> {
    private final Class<R> type;
    private final RecordLayout layout;
    private final Object[] defaults;
    private final int firstVersionCount;

    /** The number of components in each cluster version, starting with the second. */
    private final int[] laterVersionCounts;

    /**
     * Creates the serializer.
     *
     * @param defaults supplies the values of components that are absent from the data
     * @param firstVersionCount the number of components in the first cluster version
     */
    ExtensibleRecordSerializer(R defaults, int firstVersionCount, int... laterVersionCounts) {
        type = classOf(defaults);
        layout = RecordLayout.of(type);
        this.laterVersionCounts = laterVersionCounts.clone();
        int registeredCount =
                laterVersionCounts.length == 0
                        ? firstVersionCount
                        : laterVersionCounts[laterVersionCounts.length - 1];
        if (registeredCount != layout.componentCount()) {
            throw new IllegalArgumentException(
                    "%s is registered with %d components but has %d. Add the component count for cluster version %d to its registration"
                            .formatted(
                                    type.getSimpleName(),
                                    registeredCount,
                                    layout.componentCount(),
                                    ClusterVersion.NEWEST));
        }
        this.defaults = layout.values(defaults);
        this.firstVersionCount = firstVersionCount;
    }

    @SuppressWarnings("unchecked") // Safe because records are final.
    private static <R> Class<R> classOf(R object) {
        return (Class<R>) object.getClass();
    }

    @Override
    public void write(Kryo kryo, Output out, R object) {
        var values = layout.values(object);
        int count = countToWrite(values);
        out.writeVarInt(count, true);
        for (int i = 0; i < count; i++) {
            kryo.writeObject(out, values[i], componentSerializer(kryo, i));
        }
    }

    @Override
    public R read(Kryo kryo, Input in, Class<? extends R> requestedType) {
        int count = in.readVarInt(true);
        if (count < firstVersionCount || count > layout.componentCount()) {
            throw new KryoException(
                    "Expected %d to %d fields of %s, but got %d%s"
                            .formatted(
                                    firstVersionCount,
                                    layout.componentCount(),
                                    type.getSimpleName(),
                                    count,
                                    count > firstVersionCount
                                            ? " (written by a newer version of Belay)"
                                            : ""));
        }
        var values = defaults.clone();
        for (int i = 0; i < count; i++) {
            values[i] = kryo.readObject(in, layout.componentType(i), componentSerializer(kryo, i));
        }
        return type.cast(layout.create(values));
    }

    Class<R> type() {
        return type;
    }

    /**
     * Returns the lowest cluster version that supports all of the record's non-default components.
     */
    int requiredVersion(Record object) {
        int usedCount = countToWrite(layout.values(object));
        int version = ClusterVersion.FIRST;
        for (int supportedCount = firstVersionCount; supportedCount < usedCount; version++) {
            supportedCount = laterVersionCounts[version - ClusterVersion.FIRST];
        }
        return version;
    }

    int countToWrite(Object[] values) {
        int count = values.length;
        while (count > firstVersionCount
                && Objects.equals(values[count - 1], defaults[count - 1])) {
            count--;
        }
        return count;
    }

    private Serializer<?> componentSerializer(Kryo kryo, int index) {
        return kryo.getSerializer(layout.componentType(index));
    }
}
