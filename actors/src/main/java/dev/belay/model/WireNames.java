package dev.belay.model;

import java.lang.reflect.RecordComponent;

/** Looks up serialized names: the {@link WireName} if there is one, otherwise the Java name. */
public final class WireNames {
    private WireNames() {}

    public static String of(Class<?> type) {
        var pinned = type.getAnnotation(WireName.class);
        return pinned == null ? type.getSimpleName() : pinned.value();
    }

    public static String of(RecordComponent component) {
        var pinned = component.getAnnotation(WireName.class);
        return pinned == null ? component.getName() : pinned.value();
    }
}
