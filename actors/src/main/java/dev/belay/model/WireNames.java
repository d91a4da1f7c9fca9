package dev.belay.model;

import java.lang.reflect.RecordComponent;

/** Looks up serialized names: the {@link WireName} if there is one, otherwise the Java name. */
public final class WireNames {
    private WireNames() {}

    public static String of(Class<?> type) {
        var annotation = type.getAnnotation(WireName.class);
        return annotation == null ? type.getSimpleName() : annotation.value();
    }

    public static String of(RecordComponent component) {
        var annotation = component.getAnnotation(WireName.class);
        return annotation == null ? component.getName() : annotation.value();
    }

    public static String of(Enum<?> constant) {
        try {
            var field = constant.getDeclaringClass().getField(constant.name());
            var annotation = field.getAnnotation(WireName.class);
            return annotation == null ? constant.name() : annotation.value();
        } catch (NoSuchFieldException e) {
            throw new IllegalStateException("no field for enum constant " + constant.name(), e);
        }
    }

    /**
     * Returns the enum constant with the given serialized name.
     *
     * @throws IllegalArgumentException if there is no such constant
     */
    public static <E extends Enum<E>> E parse(Class<E> type, String wireName) {
        for (var constant : type.getEnumConstants()) {
            if (of(constant).equals(wireName)) {
                return constant;
            }
        }
        throw new IllegalArgumentException(type.getName() + " has no constant " + wireName);
    }
}
