package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;

/**
 * Serializes the records that were released as {@link KryoTypes.Registry#extensible}. The format is
 * the number of components, followed by their values in declaration order.
 *
 * <p>Trailing additions are omitted if they have their implied values. A node on an earlier version
 * can then read the record. Otherwise, that node throws an exception instead of dropping data.
 */
final class ExtensibleRecordSerializer extends Serializer<Object> {
    static final ExtensibleRecordSerializer INSTANCE = new ExtensibleRecordSerializer();

    private ExtensibleRecordSerializer() {}

    @Override
    public void write(Kryo kryo, Output out, Object record) {
        var format = VersionedKryo.formatOf(kryo, record.getClass());
        var values = format.layout().values(record);
        int count = format.significantCount(record, values);
        out.writeVarInt(count, true);
        for (int i = 0; i < count; i++) {
            var type = format.layout().componentType(i);
            if (needsClassId(type)) {
                kryo.writeClassAndObject(out, values[i]);
            } else {
                kryo.writeObject(out, values[i], kryo.getSerializer(type));
            }
        }
    }

    @Override
    public Object read(Kryo kryo, Input in, Class<?> recordType) {
        var format = VersionedKryo.formatOf(kryo, recordType);
        var layout = format.layout();
        int count = in.readVarInt(true);
        if (count < layout.originalCount() || count > layout.componentCount()) {
            throw new KryoException(
                    "Expected %d to %d fields of %s, but got %d%s"
                            .formatted(
                                    layout.originalCount(),
                                    layout.componentCount(),
                                    recordType.getSimpleName(),
                                    count,
                                    count > layout.originalCount()
                                            ? " (written by a newer version of Belay)"
                                            : ""));
        }
        var values = format.defaults();
        for (int i = 0; i < count; i++) {
            var type = layout.componentType(i);
            values[i] =
                    needsClassId(type)
                            ? kryo.readClassAndObject(in)
                            : kryo.readObject(in, type, kryo.getSerializer(type));
        }
        return format.create(values, count);
    }

    private static boolean needsClassId(Class<?> type) {
        return type.isInterface() && type.isSealed();
    }
}
