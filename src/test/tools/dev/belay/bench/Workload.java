package dev.belay.bench;

import dev.belay.programs.Command;
import dev.belay.programs.DatabaseReader;
import dev.belay.programs.DatabaseWriter;
import dev.belay.programs.Door;
import dev.belay.programs.Page;
import dev.belay.programs.Terminal;
import dev.belay.programs.WebClient;
import java.time.Duration;
import java.util.List;

/** What clients do with the real programs in a guest, again and again. */
enum Workload {
    HTTP("http", "HTTP, 20 bytes", List.of(1, 8), guest -> WebClient.http(guest, Page.SMALL)),
    HTTP_LARGE("http-100k", "HTTP, 100 KB", List.of(1), guest -> WebClient.http(guest, Page.LARGE)),
    HTTPS(
            "https",
            "HTTPS, kept connection",
            List.of(1, 8),
            guest -> WebClient.https(guest, Page.SMALL)),
    HTTPS_NEW(
            "https-new",
            "HTTPS, new connections",
            List.of(1, 8),
            Door.anew(guest -> WebClient.https(guest, Page.SMALL))),
    DATABASE_READ("database-read", "data base, a row read", List.of(1, 8), DatabaseReader::new),
    DATABASE("database", "data base, a transaction", List.of(1, 8), DatabaseWriter::new),
    SSH("ssh", "SSH login, one command", List.of(1, 8), Command::login),
    SSH_KEY("ssh-key", "SSH, a key typed", List.of(1, 8), Terminal::new),
    SCP("scp", "scp, 8 MB", List.of(1), Command::copyBySsh),
    SMB("smb", "SMB, 8 MB", List.of(1), Command::copyToShare);

    /** Whoever types thinks between two keys. */
    private static final Duration THOUGHT = Duration.ofMillis(100);

    private final String word;
    private final String words;
    private final List<Integer> crowds;
    private final Door door;

    Workload(String word, String words, List<Integer> crowds, Door door) {
        this.word = word;
        this.words = words;
        this.crowds = crowds;
        this.door = door;
    }

    /** The name for the command line. */
    String word() {
        return word;
    }

    String words() {
        return words;
    }

    /** How many clients do it at once: each number is measured. */
    List<Integer> crowds() {
        return crowds;
    }

    Door door() {
        return door;
    }

    /** How long a client waits after a reply before it asks again. */
    Duration pause() {
        return this == SSH_KEY ? THOUGHT : Duration.ZERO;
    }
}
