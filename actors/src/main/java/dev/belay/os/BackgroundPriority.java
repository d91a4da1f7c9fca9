package dev.belay.os;

import java.util.List;

/**
 * Makes a helper program yield CPU time and memory to the guests, whatever the node's own priority
 * is.
 */
public final class BackgroundPriority {
    /** Goes before the command. {@code nice} itself only adds to the value that it inherits. */
    public static final List<String> PREFIX =
            List.of(
                    "sh",
                    "-c",
                    "echo 500 2>/dev/null >/proc/self/oom_score_adj; now=$(nice); exec nice -n $((now < 10 ? 10 - now : 0)) \"$@\"",
                    "sh");

    private BackgroundPriority() {}
}
