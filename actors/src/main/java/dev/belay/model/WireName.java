package dev.belay.model;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Preserves the original name of a renamed type, record component or enum constant in stored data,
 * messages and the API. Kryo orders components by name, so a rename without this annotation can
 * silently swap two values.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.RECORD_COMPONENT, ElementType.FIELD})
public @interface WireName {
    String value();
}
