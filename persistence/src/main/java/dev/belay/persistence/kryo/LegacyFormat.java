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
 * An earlier serialization format of a type that is embedded in messages or events. It is used with
 * {@link KryoTypes.Registry#upcast}.
 *
 * @param reader reads the legacy bytes as the current type
 * @param writer writes the current type as legacy bytes
 */
public record LegacyFormat<N>(Class<N> currentType, Reader<N> reader, Writer<N> writer) {

    interface Reader<N> {
        N read(Kryo kryo, Input in);
    }

    interface Writer<N> {
        void write(Kryo kryo, Output out, N object);
    }

    /**
     * Returns a format that reads a legacy record and converts it. Writing is not supported.
     *
     * @param legacyType a record that preserves the legacy layout
     */
    public static <N, O> LegacyFormat<N> readOnly(
            Class<N> currentType, Class<O> legacyType, Function<? super O, ? extends N> toCurrent) {
        var serializer = SortedRecordSerializer.INSTANCE;
        return new LegacyFormat<>(
                currentType,
                (kryo, in) ->
                        toCurrent.apply(legacyType.cast(serializer.read(kryo, in, legacyType))),
                (_, _, _) -> {
                    throw new KryoException(
                            "Cannot write the read-only legacy type " + legacyType.getSimpleName());
                });
    }

    /**
     * Returns the format that a record had before it was registered with {@link
     * KryoTypes.Registry#extensible}. That format has no component count, and sorts the components
     * by their serialized names.
     *
     * @param defaults provides the values of components that the legacy format lacks
     * @param componentNames the serialized names of the components in the legacy format
     */
    @SuppressWarnings("unchecked") // Safe because records are final.
    public static <R extends Record> LegacyFormat<R> withoutComponentCount(
            R defaults, List<String> componentNames) {
        var layout = RecordLayout.of(defaults.getClass());
        var positions = layout.positionsInWireNameOrder(componentNames);
        return new LegacyFormat<>(
                (Class<R>) defaults.getClass(),
                (kryo, in) -> {
                    var values = layout.values(defaults);
                    readComponents(kryo, in, layout, positions, positions.length, values);
                    return (R)
                            VersionedKryo.formatOf(kryo, defaults.getClass())
                                    .create(values, layout.originalCount());
                },
                (kryo, out, object) ->
                        writeComponents(kryo, out, layout, positions, positions.length, object));
    }

    /**
     * Adapts this format to a record that has replaced the original type, given conversions in both
     * directions.
     */
    <P> LegacyFormat<P> mapTo(
            Class<P> replacementType,
            Function<? super N, ? extends P> toReplacement,
            Function<? super P, ? extends N> toOriginal) {
        return new LegacyFormat<>(
                replacementType,
                (kryo, in) -> toReplacement.apply(reader.read(kryo, in)),
                (kryo, out, object) -> writer.write(kryo, out, toOriginal.apply(object)));
    }

    /** Makes the Kryo instance use this format for {@code currentType}. */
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
