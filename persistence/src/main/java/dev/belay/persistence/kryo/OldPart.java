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
 * @param present the record that it is now
 * @param reader makes the present record of the old bytes
 * @param writer makes the old bytes of the present record
 */
public record OldPart<N>(Class<N> present, Reader<N> reader, Writer<N> writer) {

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
     * @param old a record that keeps the form of then
     */
    public static <N, O> OldPart<N> was(
            Class<N> present, Class<O> old, Function<? super O, ? extends N> toPresent) {
        var serializer = SortedRecordSerializer.INSTANCE;
        return new OldPart<>(
                present,
                (kryo, in) -> toPresent.apply(old.cast(serializer.read(kryo, in, old))),
                (_, _, _) -> {
                    throw new KryoException(
                            "Cannot write the read-only legacy type " + old.getSimpleName());
                });
    }

    /**
     * Says that the part did not tell yet how many components it has.
     *
     * @param usual what components are that it did not have
     * @param components the wire names of those that it had
     */
    @SuppressWarnings("unchecked") // the class of an object is that of its type
    public static <R extends Record> OldPart<R> uncounted(R usual, List<String> components) {
        var layout = RecordLayout.of(usual.getClass());
        var positions = layout.sortedPositions(components);
        return new OldPart<>(
                (Class<R>) usual.getClass(),
                (kryo, in) -> (R) readComponents(kryo, in, layout, positions, layout.values(usual)),
                (kryo, out, object) -> writeComponents(kryo, out, layout, positions, object));
    }

    /** Says that another record has taken the place of this one, and how each becomes the other. */
    <P> OldPart<P> now(
            Class<P> other,
            Function<? super N, ? extends P> toPresent,
            Function<? super P, ? extends N> toOld) {
        return new OldPart<>(
                other,
                (kryo, in) -> toPresent.apply(reader.read(kryo, in)),
                (kryo, out, object) -> writer.write(kryo, out, toOld.apply(object)));
    }

    /** Has the Kryo use the old form from now on. */
    void usedBy(Kryo kryo) {
        kryo.getRegistration(present).setSerializer(new OldForm());
    }

    private final class OldForm extends Serializer<N> {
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
