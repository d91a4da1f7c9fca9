package dev.belay.model;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a component that was added to a released record. It must follow all older components.
 *
 * <p>Data that lacks the component gives it an implied value: an empty one, or what its
 * registration in {@code persistence} specifies. The record keeps its released bytes while the
 * component has that value. Any other value can be stored or sent only from the given version on.
 *
 * <p>Never remove the annotation, because stored data depends on it.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.RECORD_COMPONENT)
public @interface Since {
    /** The cluster version that added the component. */
    int value();
}
