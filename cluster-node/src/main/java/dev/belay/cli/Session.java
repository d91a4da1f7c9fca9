package dev.belay.cli;

import java.io.PrintWriter;

/** A run of a command: the API that it asks, and where it prints. */
record Session(ApiClient client, boolean json, PrintWriter out, PrintWriter err) {
    private static final String NOT_CURRENT =
            "NOT CURRENT: showing the last known state, because the queried node has lost quorum or its disk is stalled. If belay server list shows that most nodes are reachable, run this command on one of them.";

    /** Prints the answer itself with {@code --json}, {@code readable} otherwise. */
    void print(ApiClient.Answer answer, Runnable readable) {
        if (!answer.current()) {
            err.println(NOT_CURRENT);
            err.flush();
        }
        if (json) {
            out.println(answer.text());
        } else {
            readable.run();
        }
        out.flush();
    }
}
