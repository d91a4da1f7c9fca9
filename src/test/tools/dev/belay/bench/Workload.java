package dev.belay.bench;

import dev.belay.programs.CommandClient;
import dev.belay.programs.DatabaseReader;
import dev.belay.programs.DatabaseWriter;
import dev.belay.programs.ServiceConnector;
import dev.belay.programs.SshTerminalClient;
import dev.belay.programs.WebClient;
import dev.belay.programs.WebPage;
import java.time.Duration;
import java.util.List;

/**
 * A kind of request that benchmark clients send repeatedly to an application in the guest, such as
 * a web server or a database. The descriptions keep their legacy wording, because they identify the
 * metrics in the JSON output.
 */
enum Workload {
    HTTP("http", "HTTP, 20 bytes", List.of(1, 8), guest -> WebClient.http(guest, WebPage.SMALL)),
    HTTP_LARGE(
            "http-100k", "HTTP, 100 KB", List.of(1), guest -> WebClient.http(guest, WebPage.LARGE)),
    HTTPS(
            "https",
            "HTTPS, kept connection",
            List.of(1, 8),
            guest -> WebClient.https(guest, WebPage.SMALL)),
    HTTPS_NEW_CONNECTIONS(
            "https-new",
            "HTTPS, new connections",
            List.of(1, 8),
            ServiceConnector.perRequest(guest -> WebClient.https(guest, WebPage.SMALL))),
    DATABASE_READ("database-read", "data base, a row read", List.of(1, 8), DatabaseReader::new),
    DATABASE_TRANSACTION(
            "database", "data base, a transaction", List.of(1, 8), DatabaseWriter::new),
    SSH("ssh", "SSH login, one command", List.of(1, 8), CommandClient::forSshLogin),
    SSH_KEYSTROKE("ssh-key", "SSH, a key typed", List.of(1, 8), SshTerminalClient::new),
    SCP("scp", "scp, 8 MB", List.of(1), CommandClient::forScpUpload),
    SMB("smb", "SMB, 8 MB", List.of(1), CommandClient::forSambaUpload);

    private static final Duration TYPING_DELAY = Duration.ofMillis(100);

    private final String optionName;
    private final String description;
    private final List<Integer> clientCounts;
    private final ServiceConnector connector;

    Workload(
            String optionName,
            String description,
            List<Integer> clientCounts,
            ServiceConnector connector) {
        this.optionName = optionName;
        this.description = description;
        this.clientCounts = clientCounts;
        this.connector = connector;
    }

    String optionName() {
        return optionName;
    }

    String description() {
        return description;
    }

    /** Returns the concurrency levels at which this workload is measured. */
    List<Integer> clientCounts() {
        return clientCounts;
    }

    ServiceConnector connector() {
        return connector;
    }

    /** Returns how long a client waits between a reply and its next request. */
    Duration thinkTime() {
        return this == SSH_KEYSTROKE ? TYPING_DELAY : Duration.ZERO;
    }
}
