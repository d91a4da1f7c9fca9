package dev.belay.chaos;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;

/** Records CPU and disk stalls of the test machine, so that they are not blamed on the cluster. */
final class HostStallMonitor implements AutoCloseable {
    private static final Duration PROBE_INTERVAL = Duration.ofMillis(100);
    private static final Duration MIN_RECORDED_STALL = Duration.ofSeconds(1);

    private final HistoryRecorder recorder;
    private final FileChannel probeFile;
    private final Thread thread;

    HostStallMonitor(HistoryRecorder recorder, Path directory) throws IOException {
        this.recorder = recorder;
        probeFile =
                FileChannel.open(
                        directory.resolve("standstills"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.DELETE_ON_CLOSE);
        thread = Thread.ofPlatform().daemon().name("standstills").start(this::run);
    }

    private void run() {
        var sector = ByteBuffer.allocateDirect(512);
        while (true) {
            long startNanos = System.nanoTime();
            try {
                Thread.sleep(PROBE_INTERVAL);
                probeFile.write(sector.rewind(), 0);
                probeFile.force(true);
            } catch (InterruptedException | IOException e) {
                return;
            }
            var stall = Duration.ofNanos(System.nanoTime() - startNanos).minus(PROBE_INTERVAL);
            if (stall.compareTo(MIN_RECORDED_STALL) >= 0) {
                recorder.record("machine", "wait", "ms", stall.toMillis());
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
        probeFile.close();
    }
}
