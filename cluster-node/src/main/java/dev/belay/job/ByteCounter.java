package dev.belay.job;

import dev.belay.model.ByteProgress;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/** Adds up the lengths of processed blocks, and reports the running total after each block. */
public final class ByteCounter implements LongConsumer {
    private final AtomicLong doneBytes = new AtomicLong();
    private final long totalBytes;
    private final Consumer<ByteProgress> onProgress;

    public ByteCounter(long totalBytes, Consumer<ByteProgress> onProgress) {
        this.totalBytes = totalBytes;
        this.onProgress = onProgress;
    }

    @Override
    public void accept(long blockLength) {
        onProgress.accept(new ByteProgress(doneBytes.addAndGet(blockLength), totalBytes));
    }
}
