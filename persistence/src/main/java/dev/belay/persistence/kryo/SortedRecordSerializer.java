package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;

/**
 * Writes a record's components in the alphabetical order of their wire names, which stay the same
 * when a component is renamed in Java. Kryo's own record serializer uses the same format, but sorts
 * by Java name.
 *
 * <p>Additions follow in declaration order, up to the version in the manifest's suffix. Without a
 * suffix, there are none, and the bytes are those of the released record.
 */
final class SortedRecordSerializer extends Serializer<Object> {
    static final SortedRecordSerializer INSTANCE = new SortedRecordSerializer();

    private SortedRecordSerializer() {
        super(false, true);
    }

    @Override
    public void write(Kryo kryo, Output out, Object record) {
        var layout = VersionedKryo.formatOf(kryo, record.getClass()).layout();
        int count = layout.countInVersion(VersionedKryo.layoutVersionOf(kryo));
        writeComponents(kryo, out, layout, layout.serializedOrder(), count, record);
    }

    @Override
    public Object read(Kryo kryo, Input in, Class<?> type) {
        var format = VersionedKryo.formatOf(kryo, type);
        var layout = format.layout();
        int count = layout.countInVersion(VersionedKryo.layoutVersionOf(kryo));
        var values = format.defaults();
        readComponents(kryo, in, layout, layout.serializedOrder(), count, values);
        return format.create(values, count);
    }

    /** Writes the components at the first {@code count} of the positions. */
    static void writeComponents(
            Kryo kryo, Output out, RecordLayout layout, int[] positions, int count, Object record) {
        var values = layout.values(record);
        for (int i = 0; i < count; i++) {
            int position = positions[i];
            var type = layout.componentType(position);
            if (type.isPrimitive()) {
                kryo.writeObject(out, values[position]);
            } else if (kryo.isFinal(type)) {
                kryo.writeObjectOrNull(out, values[position], type);
            } else {
                kryo.writeClassAndObject(out, values[position]);
            }
        }
    }

    /** Reads the components at the first {@code count} of the positions into {@code values}. */
    static void readComponents(
            Kryo kryo, Input in, RecordLayout layout, int[] positions, int count, Object[] values) {
        for (int i = 0; i < count; i++) {
            int position = positions[i];
            var type = layout.componentType(position);
            if (type.isPrimitive()) {
                values[position] = kryo.readObject(in, type);
            } else if (kryo.isFinal(type)) {
                values[position] = kryo.readObjectOrNull(in, type);
            } else {
                values[position] = kryo.readClassAndObject(in);
            }
        }
    }
}
