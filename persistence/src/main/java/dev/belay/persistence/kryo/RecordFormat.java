package dev.belay.persistence.kryo;

import dev.belay.model.Since;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Knows the implied values of a record's additions, which are its {@link Since} components. An
 * addition has its implied value if the data lacks it, so that value need not be written.
 */
final class RecordFormat {
    private static final Map<Class<?>, Object> EMPTY_VALUES =
            Map.ofEntries(
                    Map.entry(Optional.class, Optional.empty()),
                    Map.entry(List.class, List.of()),
                    Map.entry(Set.class, Set.of()),
                    Map.entry(Map.class, Map.of()),
                    Map.entry(String.class, ""),
                    Map.entry(boolean.class, false),
                    Map.entry(int.class, 0),
                    Map.entry(long.class, 0L),
                    Map.entry(double.class, 0.0));

    private final RecordLayout layout;
    private final boolean isExtensible;

    /** For a derived addition, this holds a placeholder. */
    private final Object[] defaults;

    private final Map<Integer, UnaryOperator<Object>> derivations = new HashMap<>();

    /**
     * Creates the format.
     *
     * @param extensibleDefaults null unless the record is registered as extensible
     * @param derivationsByName the derivations, by the wire name of their addition
     */
    RecordFormat(
            Class<?> type,
            @Nullable Record extensibleDefaults,
            Map<String, UnaryOperator<Object>> derivationsByName) {
        layout = RecordLayout.of(type);
        isExtensible = extensibleDefaults != null;
        derivationsByName.forEach((name, derivation) -> {
            int position = layout.wireNames().indexOf(name);
            if (position < layout.originalCount()) {
                throw new IllegalArgumentException(
                        "%s has no @Since component '%s' to derive"
                                .formatted(type.getName(), name));
            }
            derivations.put(position, derivation);
        });
        defaults =
                extensibleDefaults != null ? layout.values(extensibleDefaults) : emptyValues(type);
    }

    private Object[] emptyValues(Class<?> type) {
        var values = new Object[layout.componentCount()];
        for (int i = layout.originalCount(); i < values.length; i++) {
            var emptyValue = EMPTY_VALUES.get(layout.componentType(i));
            if (emptyValue != null) {
                values[i] = emptyValue;
            } else if (!derivations.containsKey(i)) {
                throw new IllegalArgumentException(
                        "The component '%s' of %s has no value in older data. Make it an Optional, or register a value with derive()"
                                .formatted(layout.wireNames().get(i), type.getName()));
            }
        }
        return values;
    }

    RecordLayout layout() {
        return layout;
    }

    /** Returns whether the bytes begin with the number of components. */
    boolean isExtensible() {
        return isExtensible;
    }

    /** Returns a new array, to be overwritten with the components that the data has. */
    Object[] defaults() {
        // Unlike clone(), this is compiled inline by the only JIT compiler that a node uses.
        var values = new Object[defaults.length];
        if (isExtensible || layout.hasAdditions()) {
            System.arraycopy(defaults, 0, values, 0, values.length);
        }
        return values;
    }

    /** Creates a record from {@link #defaults} in which the first components were overwritten. */
    Object create(Object[] values, int presentCount) {
        var record = layout.create(values);
        return derivations.isEmpty() ? record : derive(record, values, i -> i >= presentCount);
    }

    /** Replaces the placeholders in a record that was created from the given values. */
    Object derive(Object record, Object[] values, IntPredicate isMissing) {
        var result = record;
        for (int i = layout.originalCount(); i < values.length; i++) {
            if (isMissing.test(i)) {
                var implied = impliedValue(result, i);
                if (!Objects.equals(implied, values[i])) {
                    values[i] = implied;
                    result = layout.create(values);
                }
            }
        }
        return result;
    }

    /** Returns how many components remain without the trailing additions that are implied. */
    int significantCount(Object record, Object[] values) {
        int count = values.length;
        while (count > layout.originalCount()
                && Objects.equals(values[count - 1], impliedValue(record, count - 1))) {
            count--;
        }
        return count;
    }

    private Object impliedValue(Object record, int position) {
        var derivation = derivations.get(position);
        return derivation == null ? defaults[position] : derivation.apply(record);
    }
}
