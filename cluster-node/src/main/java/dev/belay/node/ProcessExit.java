package dev.belay.node;

import ch.qos.logback.classic.AsyncAppender;
import ch.qos.logback.classic.Logger;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/**
 * What a process says before it ends tells why. Its log is written by a thread of its own, which
 * would end with it; nobody waits for that longer than logback.xml says.
 */
final class ProcessExit {
    private static final long TERMINATION_TIMEOUT_SECONDS = 10;

    /** The same as Java's own, which ends by itself when its heap is full. */
    private static final int EXIT_OUT_OF_MEMORY = 3;

    /** What is still to be done before this process ends. */
    private static volatile Runnable haltHook = () -> {};

    private static final Object FLUSH_LOCK = new Object();

    private ProcessExit() {}

    /** Keeps the log open during a step of an orderly exit that may take minutes. */
    static void keepLoggingDuring(Runnable step) {
        synchronized (FLUSH_LOCK) {
            step.run();
        }
    }

    /** Does this before it halts, whoever lets it do that. */
    static void setHaltHook(Runnable hook) {
        haltHook = hook;
    }

    /** Ends this process at once; whoever else wants to meanwhile waits for that. */
    static synchronized void halt(int exitCode) {
        try {
            haltHook.run();
            flushLog();
        } finally {
            Runtime.getRuntime().halt(exitCode);
        }
    }

    /**
     * From here on this process ends when a thread of it does for want of memory: others may rely
     * on that thread. Java itself ends only when its heap is full, and not when there is no room
     * for another thread or a direct buffer.
     */
    static void haltOnOutOfMemory() {
        Thread.setDefaultUncaughtExceptionHandler((thread, thrown) -> {
            try {
                LoggerFactory.getLogger(ProcessExit.class)
                        .error("uncaught exception in thread {}", thread.getName(), thrown);
            } finally {
                if (thrown instanceof OutOfMemoryError) {
                    halt(EXIT_OUT_OF_MEMORY);
                }
            }
        });
    }

    /** When this process ends in order: those that come before the end of its actors. */
    static void flushLogAfter(CompletionStage<?> termination) {
        Runtime.getRuntime()
                .addShutdownHook(
                        Thread.ofPlatform()
                                .name("last-words")
                                .unstarted(() -> {
                                    termination.handle((_, _) -> true)
                                            .toCompletableFuture()
                                            .completeOnTimeout(false, TERMINATION_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                                            .join();
                                    synchronized (FLUSH_LOCK) {
                                        flushLog();
                                    }
                                }));
    }

    /** Not all of logback is stopped: that would wait for a console that stands still. */
    private static void flushLog() {
        if (LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME) instanceof Logger root) {
            root.iteratorForAppenders()
                    .forEachRemaining(appender -> {
                        if (appender instanceof AsyncAppender asyncAppender) {
                            asyncAppender.stop();
                        }
                    });
        }
    }
}
