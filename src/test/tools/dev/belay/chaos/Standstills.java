package dev.belay.chaos;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;

/** Notes when the machine itself stood still, for which no cluster can answer. */
final class Standstills implements AutoCloseable {
    private static final Duration NAP = Duration.ofMillis(100);
    private static final Duration NOTED = Duration.ofSeconds(1);

    private final Recorder recorder;
    private final FileChannel file;
    private final Thread thread;

    Standstills(Recorder recorder, Path folder) throws IOException {
        this.recorder = recorder;
        file =
                FileChannel.open(
                        folder.resolve("standstills"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.DELETE_ON_CLOSE);
        thread = Thread.ofPlatform().daemon().name("standstills").start(this::run);
    }

    private void run() {
        var bytes = ByteBuffer.allocateDirect(512);
        while (true) {
            long before = System.nanoTime();
            try {
                Thread.sleep(NAP);
                file.write(bytes.rewind(), 0);
                file.force(true);
            } catch (InterruptedException | IOException e) {
                return;
            }
            var waited = Duration.ofNanos(System.nanoTime() - before).minus(NAP);
            if (waited.compareTo(NOTED) >= 0) {
                recorder.note("machine", "wait", "ms", waited.toMillis());
            }
        }
    }

    @Override
    public void close() throws IOException {
        thread.interrupt();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        file.close();
    }
}
