package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys.ThreadPool;
import org.apache.ratis.util.ConcurrentUtils;
import org.junit.jupiter.api.Test;

class RatisConfigTest {
    @Test
    void threadPoolsServeConcurrentRequests() throws Exception {
        var properties =
                RatisConfig.serverProperties(
                        JournalSettings.of("a", Map.of("a", "127.0.0.1:1"), Path.of("/unused")),
                        "127.0.0.1",
                        1);

        assertRunsConcurrently(
                4, ThreadPool.serverCached(properties), ThreadPool.serverSize(properties));
        assertRunsConcurrently(
                4, ThreadPool.clientCached(properties), ThreadPool.clientSize(properties));
        assertRunsConcurrently(
                4,
                GrpcConfigKeys.Server.asyncRequestThreadPoolCached(properties),
                GrpcConfigKeys.Server.asyncRequestThreadPoolSize(properties));
    }

    /**
     * Creates a pool as Ratis does. The tasks meet at a barrier, so they finish only if each has
     * its own thread.
     */
    private static void assertRunsConcurrently(int taskCount, boolean cached, int poolSize)
            throws Exception {
        var barrier = new CyclicBarrier(taskCount);
        try (var pool = ConcurrentUtils.newThreadPoolWithMax(cached, poolSize, "test")) {
            var futures = new ArrayList<Future<Integer>>();
            for (int i = 0; i < taskCount; i++) {
                futures.add(pool.submit(() -> barrier.await(10, TimeUnit.SECONDS)));
            }
            for (var future : futures) {
                assertThat(future.get()).isBetween(0, taskCount - 1);
            }
        }
    }
}
