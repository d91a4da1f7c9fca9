package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;

/**
 * Writes a record's components in the alphabetical order of their wire names, which stay the same
 * when a component is renamed in Java. Kryo's own record serializer uses the same format, but sorts
 * by Java name.
 */
final class SortedRecordSerializer extends Serializer<Object> {
    static final SortedRecordSerializer INSTANCE = new SortedRecordSerializer();

    private SortedRecordSerializer() {
        super(false, true);
    }

    @Override
    public void write(Kryo kryo, Output out, Object record) {
        var layout = RecordLayout.of(record.getClass());
        writeComponents(kryo, out, layout, layout.positionsInWireNameOrder(), record);
    }

    @Override
    public Object read(Kryo kryo, Input in, Class<?> type) {
        var layout = RecordLayout.of(type);
        var values = new Object[layout.componentCount()];
        return readComponents(kryo, in, layout, layout.positionsInWireNameOrder(), values);
    }

    static void writeComponents(
            Kryo kryo, Output out, RecordLayout layout, int[] positions, Object record) {
        var values = layout.values(record);
        for (int position : positions) {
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

    /**
     * Reads the components at the given positions into {@code values}, and creates the record. The
     * caller must fill all other positions with defaults.
     */
    static Object readComponents(
            Kryo kryo, Input in, RecordLayout layout, int[] positions, Object[] values) {
        for (int position : positions) {
            var type = layout.componentType(position);
            if (type.isPrimitive()) {
                values[position] = kryo.readObject(in, type);
            } else if (kryo.isFinal(type)) {
                values[position] = kryo.readObjectOrNull(in, type);
            } else {
                values[position] = kryo.readClassAndObject(in);
            }
        }
        return layout.create(values);
    }
}
