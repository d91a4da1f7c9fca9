package dev.belay.model;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Preserves the original name of a renamed type or record component in stored data, messages and
 * the API. Kryo orders components by name, so a rename without this annotation can silently swap
 * two values.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.RECORD_COMPONENT})
public @interface WireName {
    String value();
}
