package dev.belay.persistence.kryo;

import dev.belay.model.WireNames;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Lists what the registered types look like to Kryo, without naming a class. */
public final class KryoNames implements KryoTypes.Registry {
    private final Map<Class<?>, String> labels = new HashMap<>();
    private final Map<Class<?>, String> growth = new HashMap<>();
    private final Map<Object, Integer> versions = new HashMap<>();
    private final Map<String, Class<?>> manifests = new TreeMap<>();
    private final Map<String, Class<?>> events = new TreeMap<>();

    public KryoNames() {
        new ModelTypes().register(this);
        new DecisionTypes().register(this);
        new MessageTypes().register(this);
        labels.put(ReleasedVm.class, "legacy-vm");
        // Records that are only read have no ID.
        manifests.forEach(
                (manifest, type) -> labels.putIfAbsent(type, manifest.split(" ", -1)[0]));
    }

    /** Returns each type's ID, or another stable label if it has none. */
    public Map<Class<?>, String> labels() {
        return labels;
    }

    public Collection<Class<?>> events() {
        return events.values();
    }

    public List<String> lines() {
        var lines = new ArrayList<String>();
        manifests.forEach((name, type) -> lines.add("manifest " + name + " " + label(type)));
        labels.forEach(
                (type, label) -> lines.add("kryo " + label + version(type) + " " + layout(type)));
        return lines;
    }

    private String layout(Class<?> type) {
        if (type.isEnum()) {
            return Stream.of(type.getEnumConstants())
                    .map(constant -> ((Enum<?>) constant).name() + version(constant))
                    .sorted()
                    .toList()
                    .toString();
        }
        var components = type.getRecordComponents();
        var order =
                growth.containsKey(type)
                        ? IntStream.range(0, components.length)
                        : IntStream.of(RecordLayout.of(type).sortedPositions());
        return growth.getOrDefault(type, "")
                + order.mapToObj(k -> field(components[k], k)).toList();
    }

    private String field(RecordComponent component, int position) {
        return WireNames.of(component) + "@" + position + " " + label(component.getGenericType());
    }

    private String label(Type type) {
        return switch (type) {
            case ParameterizedType generic ->
                    label(generic.getRawType())
                            + Stream.of(generic.getActualTypeArguments())
                                    .map(this::label)
                                    .collect(Collectors.joining(",", "<", ">"));
            case Class<?> own when own.getName().startsWith("dev.belay.") ->
                    labels.getOrDefault(own, "?");
            case Class<?> other -> other.getSimpleName();
            default -> "?";
        };
    }

    private String version(Object key) {
        return versions.containsKey(key) ? " since " + versions.get(key) : "";
    }

    @Override
    public void persisted(int id, String manifest, Class<?> type) {
        part(id, type);
        manifests.put(manifest + " stored", type);
        if (!manifest.contains(".state.")) {
            events.put(manifest, type);
        }
    }

    @Override
    public void message(int id, String manifest, Class<?> type, OldPart<?>... parts) {
        part(id, type);
        manifests.put(manifest + " sent", type);
        if (parts.length > 0) {
            manifests.put(manifest + "/2 sent", type);
        }
    }

    @Override
    public void part(int id, Class<?> type) {
        labels.put(type, "#" + id);
    }

    @Override
    public <R extends Record> void growing(int id, R defaults, int first, int... later) {
        part(id, defaults.getClass());
        growth.put(defaults.getClass(), "growing " + first + Arrays.toString(later) + " ");
    }

    @Override
    public void since(int version, Object... additions) {
        Stream.of(additions).forEach(addition -> versions.put(addition, version));
    }

    @Override
    public void writtenAs(String manifest, Class<?> type) {
        manifests.put(manifest + " stored", type);
    }

    @Override
    public <W> void sentAs(
            String manifest,
            Class<W> form,
            Function<Object, Optional<W>> write,
            Function<W, ?> read) {
        manifests.put(manifest + " sent", form);
    }

    @Override
    public <O, N> void upcast(
            String manifest,
            Class<O> old,
            Function<? super O, ? extends N> convert,
            OldPart<?>... parts) {
        manifests.put(manifest + " upcast", old);
    }
}
