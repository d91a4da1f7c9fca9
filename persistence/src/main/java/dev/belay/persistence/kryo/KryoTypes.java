package dev.belay.persistence.kryo;

import dev.belay.model.Since;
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
    record Introduction(int version) {}

    static Introduction since(int version) {
        return new Introduction(version);
    }

    /**
     * Accepts type registrations. All types must be records or enums; for a sealed interface,
     * register each record. Registering an ID, manifest or class twice throws {@link
     * IllegalArgumentException}.
     */
    interface Registry {
        /**
         * Registers a stored event or snapshot. A released record may only gain {@link Since}
         * components. Any other change needs a new record with the next number in its manifest, and
         * the old format is read through {@link #upcast}.
         *
         * @param manifest the versioned name in storage, such as {@code vm.Created/1}
         */
        void persisted(int id, String manifest, Class<?> type);

        default void persisted(int id, String manifest, Class<?> type, Introduction since) {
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
                Introduction since,
                LegacyFormat<?>... legacyFormats) {
            message(id, manifest, type, legacyFormats);
            since(since.version(), type);
        }

        /**
         * Registers a type that occurs only inside other types. Once released, a record may only
         * gain {@link Since} components.
         */
        void nested(int id, Class<?> type);

        default void nested(int id, Class<?> type, Introduction since) {
            nested(id, type);
            since(since.version(), type);
        }

        /**
         * Registers a nested record that was released with a component count in its bytes. New
         * records use {@link #nested}, which can grow just as well.
         *
         * @param defaults provides the values of components that are missing from older data; these
         *     values must never change
         */
        void extensible(int id, Record defaults);

        /**
         * Specifies the value of a {@link Since} component in data that lacks it. Once released,
         * the function must never change, because writers omit the value that it returns.
         *
         * @param wireName the component's wire name
         * @param derivation must be pure, must not throw, and must read only older components. This
         *     and later ones may still be empty or null.
         */
        <R extends Record> void derive(
                Class<R> type, String wireName, Function<R, Object> derivation);

        /**
         * Declares the types and enum constants that a cluster version introduces. Such records and
         * constants cannot be stored or sent until the cluster has reached that version. An enum
         * class stands for all its constants.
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
