package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import dev.belay.cluster.ClusterVersion;
import java.util.Objects;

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
    private final RecordLayout layout;
    private final Object[] usual;
    private final int first;

    /** How many components each cluster version has, from the second on. */
    private final int[] later;

    /**
     * @param usual has the values of components that the bytes lack
     * @param first how many components have always been there
     */
    GrowingRecords(R usual, int first, int... later) {
        type = classOf(usual);
        layout = RecordLayout.of(type);
        this.later = later.clone();
        int known = later.length == 0 ? first : later[later.length - 1];
        if (known != layout.size()) {
            throw new IllegalArgumentException(
                    "%s is registered with %d components but has %d. Add the component count for cluster version %d to its registration"
                            .formatted(
                                    type.getSimpleName(),
                                    known,
                                    layout.size(),
                                    ClusterVersion.NEWEST));
        }
        this.usual = layout.values(usual);
        this.first = first;
    }

    @SuppressWarnings("unchecked") // the class of an object is that of its type
    private static <R> Class<R> classOf(R object) {
        return (Class<R>) object.getClass();
    }

    @Override
    public void write(Kryo kryo, Output out, R object) {
        var values = layout.values(object);
        int written = countToWrite(values);
        out.writeVarInt(written, true);
        for (int k = 0; k < written; k++) {
            kryo.writeObject(out, values[k], serializer(kryo, k));
        }
    }

    @Override
    public R read(Kryo kryo, Input in, Class<? extends R> wanted) {
        int written = in.readVarInt(true);
        if (written < first || written > layout.size()) {
            throw new KryoException(
                    "Expected %d to %d fields of %s, but got %d%s"
                            .formatted(
                                    first,
                                    layout.size(),
                                    type.getSimpleName(),
                                    written,
                                    written > first
                                            ? " (written by a newer version of Belay)"
                                            : ""));
        }
        var values = usual.clone();
        for (int k = 0; k < written; k++) {
            values[k] = kryo.readObject(in, layout.type(k), serializer(kryo, k));
        }
        return type.cast(layout.create(values));
    }

    Class<R> type() {
        return type;
    }

    /** The first cluster version that has all components of this record that are not as usual. */
    int needed(Record object) {
        int used = countToWrite(layout.values(object));
        int version = ClusterVersion.FIRST;
        for (int known = first; known < used; version++) {
            known = later[version - ClusterVersion.FIRST];
        }
        return version;
    }

    private int countToWrite(Object[] values) {
        int count = values.length;
        while (count > first && Objects.equals(values[count - 1], usual[count - 1])) {
            count--;
        }
        return count;
    }

    private Serializer<?> serializer(Kryo kryo, int component) {
        return kryo.getSerializer(layout.type(component));
    }
}
