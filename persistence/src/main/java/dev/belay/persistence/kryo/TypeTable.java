package dev.belay.persistence.kryo;

import dev.belay.cluster.version.ClusterVersion;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The validated registrations of all {@link KryoTypes}. The table does not change after {@link #of}
 * returns.
 */
final class TypeTable implements KryoTypes.Registry {
    private static final int MIN_ID = 100;

    /** Separates a manifest from the layout version, if that is not the first. */
    private static final char LAYOUT_SEPARATOR = '@';

    /** Describes how to deserialize data that has a given manifest (format name). */
    record ManifestEntry(
            Class<?> type,
            Function<Object, Object> toCurrent,
            boolean needsUpcast,
            List<LegacyFormat<?>> legacyFormats) {}

    private final Map<Integer, Class<?>> classesById = new LinkedHashMap<>();
    private final Map<Class<?>, String> manifestsByClass = new LinkedHashMap<>();
    private final Map<Class<?>, String> legacyManifestsByClass = new LinkedHashMap<>();
    private final RecordFormats formats = new RecordFormats();
    private final VersionRequirements versionRequirements = new VersionRequirements(formats);
    private final Map<String, ManifestEntry> entriesByManifest = new LinkedHashMap<>();
    private final Set<String> persistedManifests = new TreeSet<>();

    private final Map<String, Function<Object, Optional<?>>> wireConverters = new LinkedHashMap<>();

    /** The value that is actually serialized for an object, and its manifest without a suffix. */
    private record WireValue(@Nullable String manifest, Object value) {}

    /** A manifest's entry, and the layout version in its suffix. */
    record Format(ManifestEntry entry, int layoutVersion) {}

    private TypeTable() {}

    static TypeTable of(Collection<? extends KryoTypes> providers) {
        var table = new TypeTable();
        providers.forEach(provider -> provider.register(table));
        return table;
    }

    @Override
    public void persisted(int id, String manifest, Class<?> type) {
        nested(id, type);
        assignManifest(manifest, type);
        persistedManifests.add(manifest);
    }

    /**
     * Registers a message type. If the type has a legacy format, the given manifest names that
     * format. The current format is then named by the manifest plus "/2".
     */
    @Override
    public void message(int id, String manifest, Class<?> type, LegacyFormat<?>... legacyFormats) {
        nested(id, type);
        if (legacyFormats.length == 0) {
            assignManifest(manifest, type);
        } else {
            addEntry(
                    manifest,
                    new ManifestEntry(type, Function.identity(), false, List.of(legacyFormats)));
            writtenAs(manifest, type);
            assignManifest(manifest + "/2", type);
        }
    }

    private void assignManifest(String manifest, Class<?> type) {
        addEntry(manifest, new ManifestEntry(type, Function.identity(), false, List.of()));
        manifestsByClass.put(type, manifest);
    }

    private void addEntry(String manifest, ManifestEntry entry) {
        if (manifest.indexOf(LAYOUT_SEPARATOR) >= 0) {
            throw new IllegalArgumentException(
                    "Manifest '%s' must not contain '%c'".formatted(manifest, LAYOUT_SEPARATOR));
        }
        var existing = entriesByManifest.putIfAbsent(manifest, entry);
        if (existing != null) {
            throw new IllegalArgumentException(
                    "Manifest '%s' is assigned to both %s and %s"
                            .formatted(
                                    manifest, existing.type().getName(), entry.type().getName()));
        }
    }

    /**
     * Assigns a class ID. Every type needs an ID, so the methods for top-level types call this
     * method too.
     */
    @Override
    public void nested(int id, Class<?> type) {
        if (id < MIN_ID) {
            throw new IllegalArgumentException(
                    "IDs start at %d, but %s has ID %d".formatted(MIN_ID, type.getName(), id));
        }
        requireRecordOrEnum(type);
        if (classesById.containsValue(type)) {
            throw new IllegalArgumentException(type.getName() + " is registered twice");
        }
        var existing = classesById.putIfAbsent(id, type);
        if (existing != null) {
            throw new IllegalArgumentException(
                    "ID %d is assigned to both %s and %s"
                            .formatted(id, existing.getName(), type.getName()));
        }
    }

    @Override
    public void extensible(int id, Record defaults) {
        nested(id, defaults.getClass());
        formats.addExtensible(defaults);
    }

    @Override
    public <R extends Record> void derive(
            Class<R> type, String wireName, Function<R, Object> derivation) {
        formats.addDerivation(type, wireName, record -> derivation.apply(type.cast(record)));
    }

    @Override
    public void since(int version, Object... additions) {
        for (var addition : additions) {
            if (!classesById.containsValue(
                    addition instanceof Enum<?> constant
                            ? constant.getDeclaringClass()
                            : addition)) {
                throw new IllegalArgumentException(
                        addition + " is passed to since() but is not registered");
            }
            versionRequirements.setIntroducedIn(version, addition);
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
            Class<O> legacyType,
            Function<? super O, ? extends N> toCurrent,
            LegacyFormat<?>... legacyFormats) {
        requireRecordOrEnum(legacyType);
        addEntry(
                manifest,
                new ManifestEntry(
                        legacyType,
                        object -> toCurrent.apply(legacyType.cast(object)),
                        true,
                        List.of(legacyFormats)));
        persistedManifests.add(manifest);
    }

    /**
     * Returns the persisted types and the message types, but not the types that occur only inside
     * them.
     */
    List<Class<?>> topLevelTypes() {
        return List.copyOf(manifestsByClass.keySet());
    }

    Map<Integer, Class<?>> classesById() {
        return classesById;
    }

    @Override
    public void writtenAs(String manifest, Class<?> type) {
        legacyManifestsByClass.put(type, manifest);
    }

    @Override
    public <W> void sentAs(
            String manifest,
            Class<W> wireType,
            Function<Object, Optional<W>> toWire,
            Function<W, ?> fromWire) {
        addEntry(
                manifest,
                new ManifestEntry(
                        wireType,
                        wireValue -> fromWire.apply(wireType.cast(wireValue)),
                        false,
                        List.of()));
        wireConverters.put(manifest, toWire::apply);
    }

    private WireValue toWireValue(Object object) {
        for (var converter : wireConverters.entrySet()) {
            var wireValue = converter.getValue().apply(object);
            if (wireValue.isPresent()) {
                return new WireValue(converter.getKey(), wireValue.get());
            }
        }
        return new WireValue(manifestsByClass.get(object.getClass()), object);
    }

    /** Returns the value that is actually serialized for the object. */
    Object valueToWrite(Object object) {
        return toWireValue(object).value();
    }

    /**
     * Returns the manifest of the oldest format that can hold the object, or empty if its type is
     * not registered. The result must not depend on the cluster version, which may rise between
     * Pekko's requests for the manifest and for the bytes.
     */
    Optional<String> manifestToWrite(Object object) {
        var wire = toWireValue(object);
        var manifest = wire.manifest();
        if (manifest == null) {
            return Optional.empty();
        }
        var legacyManifest = legacyManifestsByClass.get(wire.value().getClass());
        if (legacyManifest == null) {
            return Optional.of(
                    withSuffix(manifest, versionRequirements.layoutVersion(wire.value())));
        }
        var required = versionRequirements.inspect(wire.value());
        return Optional.of(
                required.clusterVersion() == ClusterVersion.FIRST
                        ? legacyManifest
                        : withSuffix(manifest, required.layoutVersion()));
    }

    private static String withSuffix(String manifest, int layoutVersion) {
        return layoutVersion == ClusterVersion.FIRST
                ? manifest
                : manifest + LAYOUT_SEPARATOR + layoutVersion;
    }

    /** Returns the lowest cluster version in which all nodes can read the object. */
    int requiredVersion(Object object) {
        return versionRequirements.inspect(valueToWrite(object)).clusterVersion();
    }

    RecordFormats formats() {
        return formats;
    }

    /** Returns empty if this build does not know the manifest or its layout version. */
    Optional<Format> findFormat(String manifest) {
        var entry = entriesByManifest.get(manifest);
        if (entry != null) {
            return Optional.of(new Format(entry, ClusterVersion.FIRST));
        }
        int separator = manifest.indexOf(LAYOUT_SEPARATOR);
        var suffix = manifest.substring(separator + 1);
        for (int version = ClusterVersion.NEWEST;
                separator >= 0 && version > ClusterVersion.FIRST;
                version--) {
            if (suffix.equals(Integer.toString(version))) {
                int layoutVersion = version;
                return Optional.ofNullable(entriesByManifest.get(manifest.substring(0, separator)))
                        .map(found -> new Format(found, layoutVersion));
            }
        }
        return Optional.empty();
    }

    /** Returns all manifests that may occur in storage, including legacy manifests. */
    List<String> persistedManifests() {
        return List.copyOf(persistedManifests);
    }
}
