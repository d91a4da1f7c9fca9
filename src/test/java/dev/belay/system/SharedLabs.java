package dev.belay.system;

import dev.belay.lab.Lab;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.junit.jupiter.api.extension.ExtensionContext;

/** The labs that test classes hand on to each other. */
public final class SharedLabs implements AutoCloseable {
    private static final Object COMING_UP = new Object();

    private final Deque<Lab> idle = new ArrayDeque<>();
    private int made;

    private SharedLabs() {}

    /** Those of this run of tests. They go down after its last class. */
    static SharedLabs of(ExtensionContext context) {
        return context.getRoot()
                .getStore(ExtensionContext.Namespace.create(SharedLabs.class))
                .getOrComputeIfAbsent(SharedLabs.class, _ -> new SharedLabs(), SharedLabs.class);
    }

    /**
     * Brings up a lab while no other one comes up: while two did, QEMU did not answer in time.
     *
     * @param up makes it
     */
    public static <T> T oneAtATime(Supplier<T> up) {
        synchronized (COMING_UP) {
            return up.get();
        }
    }

    /**
     * @param up makes a lab of that number
     */
    synchronized Lab take(IntFunction<Lab> up) {
        var found = idle.poll();
        if (found != null) {
            return found;
        }
        int number = ++made;
        return oneAtATime(() -> up.apply(number));
    }

    synchronized void giveBack(Lab lab) {
        idle.push(lab);
    }

    /** Brings up a lab for one class. The idle ones go first: their nodes keep the machine busy. */
    synchronized Lab alone(Supplier<Lab> up) {
        close();
        return oneAtATime(up);
    }

    @Override
    public synchronized void close() {
        while (!idle.isEmpty()) {
            idle.pop().down();
        }
    }
}
