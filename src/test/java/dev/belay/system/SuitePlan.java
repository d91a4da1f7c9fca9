package dev.belay.system;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.ClassDescriptor;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.ClassOrdererContext;

/**
 * The order of test classes, from {@code src/test/suite.txt}. JUnit's two threads take classes from
 * both ends of its list and meet in the middle. So the first ones of the plan stand outside, and
 * the quick ones in the middle, where they fill the time until both threads are done.
 */
public final class SuitePlan implements ClassOrderer {
    static final Path FILE = Path.of("suite.txt");

    /** Seconds that a class is planned to take, by its name, in the plan's order. */
    static Map<String, Integer> seconds() {
        try {
            var planned = new LinkedHashMap<String, Integer>();
            for (var line : Files.readAllLines(FILE)) {
                if (!line.isBlank() && !line.startsWith("#")) {
                    var words = List.of(line.trim().split("\\s+", 2));
                    planned.put(words.getLast(), Integer.parseInt(words.getFirst()));
                }
            }
            return planned;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void orderClasses(ClassOrdererContext context) {
        List<ClassDescriptor> classes = cast(context.getClassDescriptors());
        var order = List.copyOf(seconds().keySet());
        classes.sort(Comparator.comparingInt(one -> place(order, one)));
        var outside = new ArrayDeque<ClassDescriptor>();
        for (var one : classes.reversed()) {
            if (outside.size() % 2 == 0) {
                outside.addFirst(one);
            } else {
                outside.addLast(one);
            }
        }
        classes.clear();
        classes.addAll(new ArrayList<>(outside));
    }

    private static int place(List<String> order, ClassDescriptor one) {
        int place = order.indexOf(one.getTestClass().getSimpleName());
        return place < 0 ? order.size() : place;
    }

    @SuppressWarnings("unchecked") // the list is there to be sorted, and takes what was in it
    private static List<ClassDescriptor> cast(List<? extends ClassDescriptor> classes) {
        return (List<ClassDescriptor>) classes;
    }
}
