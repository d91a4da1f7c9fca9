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
}
