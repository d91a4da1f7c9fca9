package dev.belay.os;

/** Builds platform threads that do not keep the JVM alive. */
public final class Threads {
    private Threads() {}

    public static Thread.Builder.OfPlatform daemon(String name) {
        return Thread.ofPlatform().daemon().name(name);
    }
}
