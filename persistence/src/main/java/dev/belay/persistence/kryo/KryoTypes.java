package dev.belay.persistence.kryo;

import java.util.Optional;
import java.util.function.Function;

/**
 * Registers the types that one module serializes. Implementations are listed in {@code
 * belay.kryo.types}, and need a public no-argument constructor.
 *
 * <p>Each class has a numeric ID that identifies it in serialized data. Never reuse an ID, or
 * existing data would be read as the wrong class. The ranges are: 0 to 99 for built-in types, 100
 * to 199 for {@code dev.belay.model}, 200 to 499 and 800 to 849 for the types of entities, and the
 * rest of 500 to 999 for messages between nodes. IDs from 1000 are for further cluster-wide state.
 *
 * <p>The cluster version determines which formats may be written. It is raised only when all nodes
 * can read the new formats.
 */
public interface KryoTypes {
    void register(Registry registry);

    /** The cluster version that introduced a type, as declared by {@link Registry#since}. */
    record Since(int version) {}

    static Since since(int version) {
        return new Since(version);
    }

    /**
     * Accepts type registrations. All types must be records or enums; for a sealed interface,
     * register each record. Registering an ID, manifest or class twice throws {@link
     * IllegalArgumentException}.
     */
    interface Registry {
        /**
         * Registers a stored event or snapshot. A persisted record must never change once released.
         * A new format needs a new record with the next number in its manifest, and the old format
         * is read through {@link #upcast}.
         *
         * @param manifest the versioned name in storage, such as {@code vm.Created/1}
         */
        void persisted(int id, String manifest, Class<?> type);

        default void persisted(int id, String manifest, Class<?> type, Since since) {
            persisted(id, manifest, type);
            since(since.version(), type);
        }

        /**
         * Registers a message that is sent between nodes but never stored.
         *
         * @param legacyFormats the formats that nested types had in the first cluster version. A
         *     value is written in its legacy format unless it uses a newer feature.
         */
        void message(int id, String manifest, Class<?> type, LegacyFormat<?>... legacyFormats);

        default void message(
                int id,
                String manifest,
                Class<?> type,
                Since since,
                LegacyFormat<?>... legacyFormats) {
            message(id, manifest, type, legacyFormats);
            since(since.version(), type);
        }

        /**
         * Registers a type that occurs only inside other types. A type that occurs inside a
         * persisted type must never change once released.
         */
        void nested(int id, Class<?> type);

        default void nested(int id, Class<?> type, Since since) {
            nested(id, type);
            since(since.version(), type);
        }

        /**
         * Registers a nested record that gains components in later versions. New components must be
         * added at the end, and do not change the manifests of the enclosing types.
         *
         * @param defaults provides the values of components that are missing from older data; these
         *     values must never change
         * @param initialComponentCount the number of components in the first cluster version
         * @param laterComponentCounts the number of components in the second cluster version, the
         *     third, and so on. The last number applies to all later versions, and must match the
         *     current record.
         */
        <R extends Record> void extensible(
                int id, R defaults, int initialComponentCount, int... laterComponentCounts);

        /**
         * Declares the types and enum constants that a cluster version introduces. Such records and
         * constants cannot be stored or sent until the cluster has reached that version. Declaring
         * an enum class does not restrict its constants.
         *
         * @param additions registered classes, or constants of registered enums
         */
        void since(int version, Object... additions);

        /**
         * Writes a persisted type in an earlier release's format, so that nodes of that release can
         * read it. A value that uses a newer feature is still written in the current format.
         *
         * @param manifest an old manifest that is registered for {@code type} through {@link
         *     #upcast}; its legacy formats must support writing
         */
        void writtenAs(String manifest, Class<?> type);

        /**
         * Converts some messages to another record type before they are sent, to preserve a
         * released manifest and wire format.
         *
         * @param wireType must be registered through {@link #nested}
         * @param toWire returns empty for messages to which this conversion does not apply
         */
        <W> void sentAs(
                String manifest,
                Class<W> wireType,
                Function<Object, Optional<W>> toWire,
                Function<W, ?> fromWire);

        /**
         * Registers an old manifest. Its data is read as {@code legacyType} and then converted to
         * the current type.
         *
         * @param legacyFormats the formats that nested types had under that manifest. If such a
         *     type changes again, each affected manifest needs another {@link LegacyFormat}.
         */
        <O, N> void upcast(
                String manifest,
                Class<O> legacyType,
                Function<? super O, ? extends N> toCurrent,
                LegacyFormat<?>... legacyFormats);
    }
}
