package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.SortedRecordSerializer.readComponents;
import static dev.belay.persistence.kryo.SortedRecordSerializer.writeComponents;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import java.util.List;
import java.util.function.Function;

/**
 * A part of stored values that had another form once. For {@link KryoTypes.Registry#upcast}.
 *
 * @param currentType the record that it is now
 * @param reader makes the present record of the old bytes
 * @param writer makes the old bytes of the present record
 */
public record LegacyFormat<N>(Class<N> currentType, Reader<N> reader, Writer<N> writer) {

    /** Reads one old part. */
    interface Reader<N> {
        N read(Kryo kryo, Input in);
    }

    /** Writes one part in its old form. */
    interface Writer<N> {
        void write(Kryo kryo, Output out, N object);
    }

    /**
     * Says that the part was another record, in which nothing is written any more.
     *
     * @param legacyType a record that keeps the form of then
     */
    public static <N, O> LegacyFormat<N> readOnly(
            Class<N> currentType, Class<O> legacyType, Function<? super O, ? extends N> toCurrent) {
        var serializer = SortedRecordSerializer.INSTANCE;
        return new LegacyFormat<>(
                currentType,
                (kryo, in) -> toCurrent.apply(legacyType.cast(serializer.read(kryo, in, legacyType))),
                (_, _, _) -> {
                    throw new KryoException(
                            "Cannot write the read-only legacy type " + legacyType.getSimpleName());
                });
    }

    /**
     * Says that the part did not tell yet how many components it has.
     *
     * @param defaults what components are that it did not have
     * @param componentNames the wire names of those that it had
     */
    @SuppressWarnings("unchecked") // the class of an object is that of its type
    public static <R extends Record> LegacyFormat<R> withoutComponentCount(R defaults, List<String> componentNames) {
        var layout = RecordLayout.of(defaults.getClass());
        var positions = layout.sortedPositions(componentNames);
        return new LegacyFormat<>(
                (Class<R>) defaults.getClass(),
                (kryo, in) -> (R) readComponents(kryo, in, layout, positions, layout.values(defaults)),
                (kryo, out, object) -> writeComponents(kryo, out, layout, positions, object));
    }

    /** Says that another record has taken the place of this one, and how each becomes the other. */
    <P> LegacyFormat<P> mapTo(
            Class<P> replacementType,
            Function<? super N, ? extends P> toCurrent,
            Function<? super P, ? extends N> toLegacy) {
        return new LegacyFormat<>(
                replacementType,
                (kryo, in) -> toCurrent.apply(reader.read(kryo, in)),
                (kryo, out, object) -> writer.write(kryo, out, toLegacy.apply(object)));
    }

    /** Has the Kryo use the old form from now on. */
    void installIn(Kryo kryo) {
        kryo.getRegistration(currentType).setSerializer(new LegacySerializer());
    }

    private final class LegacySerializer extends Serializer<N> {
        @Override
        public void write(Kryo kryo, Output out, N object) {
            writer.write(kryo, out, object);
        }

        @Override
        public N read(Kryo kryo, Input in, Class<? extends N> type) {
            return reader.read(kryo, in);
        }
    }
}
