package dev.belay.programs;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The pages on the guest's web server, with their expected content. */
public enum WebPage {
    SMALL("small", "hello from the guest\n"),
    /** A page of numbered lines, so that missing or duplicated data can be detected. */
    LARGE(
            "100k",
            IntStream.rangeClosed(1, 12_800)
                    .mapToObj("%07d\n"::formatted)
                    .collect(Collectors.joining()));

    private final String path;
    private final byte[] content;

    WebPage(String path, String content) {
        this.path = path;
        this.content = content.getBytes(StandardCharsets.US_ASCII);
    }

    String path() {
        return path;
    }

    boolean matches(byte[] reply) {
        return Arrays.equals(content, reply);
    }
}
