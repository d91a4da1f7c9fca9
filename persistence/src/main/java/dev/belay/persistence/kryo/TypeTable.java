package dev.belay.persistence.kryo;

import dev.belay.cluster.ClusterVersion;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;

/** What all {@link KryoTypes} registered; checked, and fixed from then on. */
final class TypeTable implements KryoTypes.Registry {
    private static final int FIRST_ID = 100;

    /** How bytes of a manifest become an object. */
    record Reading(
            Class<?> type,
            Function<Object, Object> toPresent,
            boolean isUpcast,
            List<OldPart<?>> parts) {}

    private final Map<Integer, Class<?>> classes = new LinkedHashMap<>();
    private final Map<Class<?>, String> manifests = new LinkedHashMap<>();
    private final Map<Class<?>, String> earlier = new LinkedHashMap<>();
    private final Understanding understanding = new Understanding();
    private final Map<String, Reading> readings = new LinkedHashMap<>();
    private final Set<String> persisted = new TreeSet<>();

    private final Map<String, Function<Object, Optional<?>>> sentForms = new LinkedHashMap<>();

    /** What is written for an object. */
    record Written(Optional<String> manifest, Object value) {}

    private TypeTable() {}

    static TypeTable of(Collection<? extends KryoTypes> contributors) {
        var table = new TypeTable();
        contributors.forEach(types -> types.register(table));
        return table;
    }

    @Override
    public void persisted(int id, String manifest, Class<?> type) {
        part(id, type);
        name(manifest, type);
        persisted.add(manifest);
    }

    @Override
    public void message(int id, String manifest, Class<?> type, OldPart<?>... parts) {
        part(id, type);
        if (parts.length == 0) {
            name(manifest, type);
        } else {
            addReading(manifest, new Reading(type, Function.identity(), false, List.of(parts)));
            writtenAs(manifest, type);
            name(manifest + "/2", type);
        }
    }

    private void name(String manifest, Class<?> type) {
        addReading(manifest, new Reading(type, Function.identity(), false, List.of()));
        manifests.put(type, manifest);
    }

    private void addReading(String manifest, Reading reading) {
        var other = readings.putIfAbsent(manifest, reading);
        if (other != null) {
            throw new IllegalArgumentException(
                    "Manifest '%s' is assigned to both %s and %s"
                            .formatted(manifest, other.type().getName(), reading.type().getName()));
        }
    }

    @Override
    public void part(int id, Class<?> type) {
        if (id < FIRST_ID) {
            throw new IllegalArgumentException(
                    "IDs start at %d, but %s has ID %d".formatted(FIRST_ID, type.getName(), id));
        }
        requireRecordOrEnum(type);
        if (classes.containsValue(type)) {
            throw new IllegalArgumentException(type.getName() + " is registered twice");
        }
        var other = classes.putIfAbsent(id, type);
        if (other != null) {
            throw new IllegalArgumentException(
                    "ID %d is assigned to both %s and %s"
                            .formatted(id, other.getName(), type.getName()));
        }
    }

    @Override
    public <R extends Record> void growing(int id, R usual, int first, int... later) {
        part(id, usual.getClass());
        understanding.grows(new GrowingRecords<>(usual, first, later));
    }

    @Override
    public void since(int version, Object... news) {
        for (var one : news) {
            if (!classes.containsValue(
                    one instanceof Enum<?> constant ? constant.getDeclaringClass() : one)) {
                throw new IllegalArgumentException(
                        one + " is passed to since() but is not registered");
            }
            understanding.since(version, one);
        }
    }

    private static void requireRecordOrEnum(Class<?> type) {
        if (!type.isRecord() && !type.isEnum()) {
            throw new IllegalArgumentException("Not a record or an enum: " + type.getName());
        }
    }

    @Override
    public <O, N> void upcast(
            String manifest,
            Class<O> old,
            Function<? super O, ? extends N> toPresent,
            OldPart<?>... parts) {
        requireRecordOrEnum(old);
        addReading(
                manifest,
                new Reading(
                        old, object -> toPresent.apply(old.cast(object)), true, List.of(parts)));
        persisted.add(manifest);
    }

    /** Returns the types that are stored or sent on their own, not only inside others. */
    List<Class<?>> topLevelTypes() {
        return List.copyOf(manifests.keySet());
    }

    Map<Integer, Class<?>> classes() {
        return classes;
    }

    @Override
    public void writtenAs(String manifest, Class<?> type) {
        earlier.put(type, manifest);
    }

    @Override
    public <W> void sentAs(
            String manifest,
            Class<W> form,
            Function<Object, Optional<W>> write,
            Function<W, ?> read) {
        addReading(
                manifest, new Reading(form, sent -> read.apply(form.cast(sent)), false, List.of()));
        sentForms.put(manifest, write::apply);
    }

    Written written(Object object) {
        for (var form : sentForms.entrySet()) {
            var sent = form.getValue().apply(object);
            if (sent.isPresent()) {
                return new Written(Optional.of(form.getKey()), sent.get());
            }
        }
        return new Written(manifest(object), object);
    }

    /** The manifest of the oldest form that can say all of this object. */
    private Optional<String> manifest(Object object) {
        var old = earlier.get(object.getClass());
        return old != null && understanding.needed(object) == ClusterVersion.FIRST
                ? Optional.of(old)
                : Optional.ofNullable(manifests.get(object.getClass()));
    }

    /** The first cluster version in which all nodes understand this object. */
    int needed(Object object) {
        return understanding.needed(written(object).value());
    }

    /** How the class is written, if it is a record that may get more components. */
    Optional<GrowingRecords<?>> growing(Class<?> type) {
        return understanding.growing(type);
    }

    Optional<Reading> reading(String manifest) {
        return Optional.ofNullable(readings.get(manifest));
    }

    /** Manifests that storage may hold, old ones included. */
    List<String> persistedManifests() {
        return List.copyOf(persisted);
    }
}
