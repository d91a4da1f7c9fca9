package dev.belay.persistence.kryo;

import dev.belay.model.Since;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * Supplies the values of record components that older data lacks (see {@link Since}). Kryo and JSON
 * files share it, so that both read the same record. It is thread-safe once the types are
 * registered.
 */
public final class RecordFormats {
    private final Map<Class<?>, Record> extensibleDefaults = new HashMap<>();
    private final Map<Class<?>, Map<String, UnaryOperator<Object>>> derivations = new HashMap<>();

    /** Filled on demand, because reflection on every type would slow down a node's start. */
    private final Map<Class<?>, RecordFormat> formats = new ConcurrentHashMap<>();

    RecordFormats() {}

    public static RecordFormats of(KryoTypes types) {
        return TypeTable.of(List.of(types)).formats();
    }

    void addExtensible(Record defaults) {
        extensibleDefaults.put(defaults.getClass(), defaults);
    }

    void addDerivation(Class<?> type, String wireName, UnaryOperator<Object> derivation) {
        var previous =
                derivations.computeIfAbsent(type, _ -> new HashMap<>()).put(wireName, derivation);
        if (previous != null) {
            throw new IllegalArgumentException(
                    "'%s' of %s is derived twice".formatted(wireName, type.getName()));
        }
    }

    boolean isExtensible(Class<?> type) {
        return extensibleDefaults.containsKey(type);
    }

    RecordFormat formatOf(Class<?> type) {
        var format = formats.get(type);
        return format != null ? format : formats.computeIfAbsent(type, this::createFormat);
    }

    private RecordFormat createFormat(Class<?> type) {
        return new RecordFormat(
                type, extensibleDefaults.get(type), derivations.getOrDefault(type, Map.of()));
    }

    /** Returns whether older data may lack some components of the type. */
    public boolean mayLackComponents(Class<?> type) {
        return type.isRecord() && (isExtensible(type) || RecordLayout.of(type).hasAdditions());
    }

    /**
     * Returns the values with which to create a record from data that lacks them, by wire name. The
     * record must then pass through {@link #withImpliedAdditions}.
     */
    public Map<String, Object> defaultsOf(Class<?> type) {
        var format = formatOf(type);
        var values = format.defaults();
        var defaults = new HashMap<String, Object>();
        for (int i = 0; i < values.length; i++) {
            if (values[i] != null) {
                defaults.put(format.layout().wireNames().get(i), values[i]);
            }
        }
        return defaults;
    }

    /**
     * Gives each addition that the data lacked its implied value.
     *
     * @param isMissing tests a component's wire name
     */
    public Object withImpliedAdditions(Object record, Predicate<String> isMissing) {
        var format = formatOf(record.getClass());
        var layout = format.layout();
        return format.derive(
                record, layout.values(record), i -> isMissing.test(layout.wireNames().get(i)));
    }
}
