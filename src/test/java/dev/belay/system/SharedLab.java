package dev.belay.system;

import dev.belay.lab.Lab;
import java.util.Comparator;
import java.util.Optional;
import java.util.function.Supplier;
import org.junit.jupiter.api.ClassDescriptor;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.ClassOrdererContext;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Passes one lab (a cluster simulated on this machine) from test class to test class. JUnit applies
 * this extension to every class in the module. The classes that share the lab run first. The lab is
 * shut down before the remaining classes run.
 */
public final class SharedLab implements ClassOrderer, BeforeAllCallback {
    private static final ExtensionContext.Namespace NAMESPACE =
            ExtensionContext.Namespace.create(SharedLab.class);

    @Override
    public void orderClasses(ClassOrdererContext context) {
        context.getClassDescriptors()
                .sort(
                        Comparator.comparing((ClassDescriptor descriptor) ->
                                        !usesSharedLab(descriptor.getTestClass()))
                                .thenComparing(ClassDescriptor::getDisplayName));
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        if (!usesSharedLab(context.getRequiredTestClass())) {
            takeIdleLab(context).ifPresent(Lab::down);
        }
    }

    static Lab acquire(ExtensionContext context, Supplier<Lab> labFactory) {
        return takeIdleLab(context).orElseGet(labFactory);
    }

    /** Keeps the lab for the next class. If no class follows, JUnit closes the lab. */
    static void release(ExtensionContext context, Lab lab) {
        context.getRoot().getStore(NAMESPACE).put(Lab.class, lab);
    }

    private static Optional<Lab> takeIdleLab(ExtensionContext context) {
        return Optional.ofNullable(
                context.getRoot().getStore(NAMESPACE).remove(Lab.class, Lab.class));
    }

    private static boolean usesSharedLab(Class<?> testClass) {
        return AnnotationSupport.findAnnotatedFieldValues(
                        testClass, RegisterExtension.class, LabExtension.class)
                .stream()
                .anyMatch(LabExtension::isShared);
    }
}
