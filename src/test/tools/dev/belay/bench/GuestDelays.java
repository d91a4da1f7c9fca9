package dev.belay.bench;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Times a test guest's answers. */
final class GuestDelays {
    private GuestDelays() {}

    /**
     * Returns how many ms each of the guest's answers took, by when it came, while the work ran.
     */
    static SortedMap<Long, Double> during(String address, int port, Runnable work) {
        var delays = new TreeMap<Long, Double>();
        try (var socket = new Socket(address, port)) {
            socket.setTcpNoDelay(true);
            socket.setSoTimeout((int) LockstepTestbed.TIMEOUT.toMillis());
            var answers =
                    new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
            var running = CompletableFuture.runAsync(work, Thread::startVirtualThread);
            while (!running.isDone() && Await.sleepMillis(5)) {
                var sentAt = TimeMark.now();
                socket.getOutputStream().write("line\n".getBytes(US_ASCII));
                var _ = answers.readLine();
                delays.put(System.nanoTime(), sentAt.elapsed().toNanos() / 1e6);
            }
            running.join();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return delays;
    }
}
