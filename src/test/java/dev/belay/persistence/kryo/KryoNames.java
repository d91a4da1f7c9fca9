package dev.belay.persistence.kryo;

import dev.belay.model.Since;
import dev.belay.model.WireNames;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Describes the serialized form of all registered types as lines of text. The text refers to
 * Belay's types by Kryo class ID or Pekko serialization manifest, so renaming a Java class does not
 * change the text.
 *
 * <p>The word "growing" marks a record whose bytes begin with its component count. The manifest
 * suffix "/2" marks a message that also has legacy formats.
 */
public final class KryoNames implements KryoTypes.Registry {
    private final Map<Class<?>, String> labels = new HashMap<>();
    private final Set<Class<?>> extensibleTypes = new HashSet<>();
    private final Map<Object, Integer> sinceVersions = new HashMap<>();
    private final Map<String, Class<?>> typesByManifest = new TreeMap<>();
    private final Map<String, Class<?>> eventTypesByManifest = new TreeMap<>();

    public KryoNames() {
        new ModelTypes().register(this);
        new DecisionTypes().register(this);
        new MessageTypes().register(this);
        labels.put(LegacyVm.class, "legacy-vm");
        // Legacy records have no class ID, so they are labeled with their manifest.
        typesByManifest.forEach(
                (manifest, type) -> labels.putIfAbsent(type, manifest.split(" ", -1)[0]));
    }

    /** Returns a stable label for each type. The label is the class ID if the type has one. */
    public Map<Class<?>, String> labels() {
        return labels;
    }

    public Collection<Class<?>> eventTypes() {
        return eventTypesByManifest.values();
    }

    public List<String> lines() {
        var lines = new ArrayList<String>();
        typesByManifest.forEach(
                (manifest, type) -> lines.add("manifest " + manifest + " " + label(type)));
        labels.forEach((type, label) ->
                lines.add("kryo " + label + sinceSuffix(type) + " " + describeLayout(type)));
        return lines;
    }

    private String describeLayout(Class<?> type) {
        if (type.isEnum()) {
            return Stream.of(type.getEnumConstants())
                    .map(constant -> WireNames.of((Enum<?>) constant) + sinceSuffix(constant))
                    .sorted()
                    .toList()
                    .toString();
        }
        var components = type.getRecordComponents();
        boolean isExtensible = extensibleTypes.contains(type);
        var positions =
                isExtensible
                        ? IntStream.range(0, components.length)
                        : IntStream.of(RecordLayout.of(type).serializedOrder());
        return (isExtensible ? "growing " : "")
                + positions
                        .mapToObj(position -> describeComponent(components[position], position))
                        .toList();
    }

    private String describeComponent(RecordComponent component, int position) {
        var since = component.getAnnotation(Since.class);
        return WireNames.of(component)
                + "@"
                + position
                + " "
                + label(component.getGenericType())
                + (since == null ? "" : " since " + since.value());
    }

    private String label(Type type) {
        return switch (type) {
            case ParameterizedType parameterized ->
                    label(parameterized.getRawType())
                            + Stream.of(parameterized.getActualTypeArguments())
                                    .map(this::label)
                                    .collect(Collectors.joining(",", "<", ">"));
            case Class<?> belayClass when belayClass.getName().startsWith("dev.belay.") ->
                    labels.getOrDefault(belayClass, "?");
            case Class<?> externalClass -> externalClass.getSimpleName();
            default -> "?";
        };
    }

    private String sinceSuffix(Object typeOrConstant) {
        return sinceVersions.containsKey(typeOrConstant)
                ? " since " + sinceVersions.get(typeOrConstant)
                : "";
    }

    @Override
    public void persisted(int id, String manifest, Class<?> type) {
        nested(id, type);
        typesByManifest.put(manifest + " stored", type);
        if (!manifest.contains(".state.") && !manifest.startsWith("checkpoint.")) {
            eventTypesByManifest.put(manifest, type);
        }
    }

    @Override
    public void message(int id, String manifest, Class<?> type, LegacyFormat<?>... legacyFormats) {
        nested(id, type);
        typesByManifest.put(manifest + " sent", type);
        if (legacyFormats.length > 0) {
            typesByManifest.put(manifest + "/2 sent", type);
        }
    }

    @Override
    public void nested(int id, Class<?> type) {
        labels.put(type, "#" + id);
    }

    @Override
    public void extensible(int id, Record defaults) {
        nested(id, defaults.getClass());
        extensibleTypes.add(defaults.getClass());
    }

    @Override
    public <R extends Record> void derive(
            Class<R> type, String wireName, Function<R, Object> derivation) {}

    @Override
    public void since(int version, Object... additions) {
        Stream.of(additions).forEach(addition -> sinceVersions.put(addition, version));
    }

    @Override
    public void writtenAs(String manifest, Class<?> type) {
        typesByManifest.put(manifest + " stored", type);
    }

    @Override
    public <W> void sentAs(
            String manifest,
            Class<W> wireType,
            Function<Object, Optional<W>> toWire,
            Function<W, ?> fromWire) {
        typesByManifest.put(manifest + " sent", wireType);
    }

    @Override
    public <O, N> void upcast(
            String manifest,
            Class<O> legacyType,
            Function<? super O, ? extends N> toCurrent,
            LegacyFormat<?>... legacyFormats) {
        typesByManifest.put(manifest + " upcast", legacyType);
    }
}
