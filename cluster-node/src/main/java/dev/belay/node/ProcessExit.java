package dev.belay.node;

import ch.qos.logback.classic.AsyncAppender;
import ch.qos.logback.classic.Logger;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/**
 * Flushes the asynchronous log before the process exits. Otherwise the messages that explain the
 * exit could be lost. The flush timeout is set in logback.xml.
 */
final class ProcessExit {
    private static final long TERMINATION_TIMEOUT_SECONDS = 10;

    /** Matches the exit code of the JVM's {@code -XX:+ExitOnOutOfMemoryError}. */
    private static final int EXIT_OUT_OF_MEMORY = 3;

    private static volatile Runnable haltHook = () -> {};

    private static final Object FLUSH_LOCK = new Object();

    private ProcessExit() {}

    /**
     * Runs a slow shutdown step, and prevents {@link #flushLogOnShutdownAfter} from closing the log
     * in the meantime.
     */
    static void keepLoggingDuring(Runnable step) {
        synchronized (FLUSH_LOCK) {
            step.run();
        }
    }

    static void setHaltHook(Runnable hook) {
        haltHook = hook;
    }

    /**
     * Runs the halt hook, flushes the log and halts the JVM. Concurrent callers block until the JVM
     * halts.
     */
    static synchronized void halt(int exitCode) {
        try {
            haltHook.run();
            flushAndCloseLog();
        } finally {
            Runtime.getRuntime().halt(exitCode);
        }
    }

    /**
     * Installs a handler that halts the process if any thread dies of an OutOfMemoryError, because
     * other threads may depend on the dead thread. The JVM exits by itself when the heap is full.
     * This handler covers the failure to allocate a thread or a direct buffer.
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

    /**
     * Adds a shutdown hook that waits a limited time for the actor system to terminate and then
     * flushes the log.
     */
    static void flushLogOnShutdownAfter(CompletionStage<?> termination) {
        Runtime.getRuntime()
                .addShutdownHook(
                        Thread.ofPlatform()
                                .name("last-words")
                                .unstarted(() -> {
                                    termination
                                            .handle((_, _) -> true)
                                            .toCompletableFuture()
                                            .completeOnTimeout(
                                                    false,
                                                    TERMINATION_TIMEOUT_SECONDS,
                                                    TimeUnit.SECONDS)
                                            .join();
                                    synchronized (FLUSH_LOCK) {
                                        flushAndCloseLog();
                                    }
                                }));
    }

    /**
     * Flushes the asynchronous appenders by stopping them. Stopping all of Logback would hang if
     * the console is blocked.
     */
    private static void flushAndCloseLog() {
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
