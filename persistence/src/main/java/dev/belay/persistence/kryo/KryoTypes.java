package dev.belay.persistence.kryo;

import java.util.Optional;
import java.util.function.Function;

/**
 * The types that one module serializes, listed in {@code belay.kryo.types}. Must have a public
 * constructor without parameters.
 *
 * <p>Class ids are written wherever a nested value's class is not fixed by its field, so an id once
 * used is never used for another class. Ranges: 0 to 99 built in, 100 to 199 {@code
 * dev.belay.model}, 200 to 499 events and snapshots of entities, 500 to 999 messages between nodes,
 * from 1000 free.
 */
public interface KryoTypes {
    void register(Registry registry);

    /** The cluster version that introduced a type. It is neither stored nor sent before that. */
    record Since(int version) {}

    static Since since(int version) {
        return new Since(version);
    }

    /**
     * Takes the types. All are records or enums; of a sealed interface, register the records one by
     * one. Throws {@link IllegalArgumentException} for an id, manifest or class given twice.
     */
    interface Registry {
        /**
         * An event or snapshot that is stored. Once released, a persisted record never changes: a
         * new form is a new record with the next number in its manifest, and the old one is read by
         * {@link #upcast}.
         *
         * @param manifest its name in storage, with a version, like {@code vm.Created/1}
         */
        void persisted(int id, String manifest, Class<?> type);

        default void persisted(int id, String manifest, Class<?> type, Since since) {
            persisted(id, manifest, type);
            since(since.version(), type);
        }

        /**
         * A message between nodes, never stored.
         *
         * @param legacyFormats those of its parts that had another form in the first cluster version. They
         *     are written so for as long as nobody uses what is new in them
         */
        void message(int id, String manifest, Class<?> type, LegacyFormat<?>... legacyFormats);

        default void message(
                int id, String manifest, Class<?> type, Since since, LegacyFormat<?>... legacyFormats) {
            message(id, manifest, type, legacyFormats);
            since(since.version(), type);
        }

        /** A value inside of others. What is inside of a persisted one must not change either. */
        void nested(int id, Class<?> type);

        default void nested(int id, Class<?> type, Since since) {
            nested(id, type);
            since(since.version(), type);
        }

        /**
         * A value inside of others that gets more components in later versions. New ones stand last
         * in the record, and need no new form of what they are stored in.
         *
         * @param defaults what each component is for values from before it existed: this never changes
         * @param initialCount how many components the record had in the first cluster version
         * @param laterCounts how many it had in the second cluster version, in the third and so on. The
         *     last number holds for all that follow, and must be what the record has now
         */
        <R extends Record> void extensible(int id, R defaults, int initialCount, int... laterCounts);

        /**
         * Says what nodes understand only from a cluster version on. Nobody stores or sends it
         * before the cluster has that version.
         *
         * @param additions registered classes, or constants of registered enums
         */
        void since(int version, Object... additions);

        /**
         * Writes a stored type as an earlier release did, for as long as nobody uses what is new in
         * it: so older nodes read what newer ones store.
         *
         * @param manifest of an {@link #upcast} to the same type, whose parts can be written
         */
        void writtenAs(String manifest, Class<?> type);

        /**
         * Sends some messages as another record, so that a release's manifest and bytes stay.
         *
         * @param wireType registered as a {@link #nested}
         * @param toWire empty for all messages that this does not apply to
         */
        <W> void sentAs(
                String manifest,
                Class<W> wireType,
                Function<Object, Optional<W>> toWire,
                Function<W, ?> fromWire);

        /**
         * Reads an old manifest as its old record, and turns that into the present one.
         *
         * @param legacyFormats those of its parts that had another form then; one that changes again later
         *     needs another {@link LegacyFormat} here and there
         */
        <O, N> void upcast(
                String manifest,
                Class<O> legacyType,
                Function<? super O, ? extends N> toCurrent,
                LegacyFormat<?>... legacyFormats);
    }
}
