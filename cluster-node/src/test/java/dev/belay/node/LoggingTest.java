package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class LoggingTest {
    private static final String MESSAGE = "logged while output is blocked";

    /** Simulates a hung log disk. */
    @Test
    void loggingDoesNotBlockWhenOutputIsStalled() {
        var unblocked = new CountDownLatch(1);
        var capturedOutput = new ByteArrayOutputStream();
        var originalOut = System.out;
        System.setOut(
                new PrintStream(
                        new BlockingOutputStream(unblocked, capturedOutput),
                        true,
                        StandardCharsets.UTF_8));
        try {
            assertTimeoutPreemptively(Duration.ofSeconds(30), LoggingTest::floodLog);
            assertThat(capturedOutput.size()).isZero();

            unblocked.countDown();
            await().atMost(Duration.ofSeconds(30))
                    .until(() ->
                            capturedOutput
                                    .toString(StandardCharsets.UTF_8)
                                    .contains(MESSAGE + " 99"));
        } finally {
            unblocked.countDown();
            System.setOut(originalOut);
        }
    }

    /**
     * Overflows the appender's queue with warnings. Less severe messages cannot fill the queue,
     * because the appender drops them when it is nearly full.
     */
    private static void floodLog() {
        for (int i = 0; i < 5000; i++) {
            LoggerFactory.getLogger(LoggingTest.class).warn("{} {}", MESSAGE, i);
        }
    }

    private static final class BlockingOutputStream extends OutputStream {
        private final CountDownLatch unblocked;
        private final OutputStream delegate;

        BlockingOutputStream(CountDownLatch unblocked, OutputStream delegate) {
            this.unblocked = unblocked;
            this.delegate = delegate;
        }

        @Override
        public void write(int octet) throws java.io.IOException {
            try {
                unblocked.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            delegate.write(octet);
        }
    }
}
