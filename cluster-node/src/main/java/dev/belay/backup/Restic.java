package dev.belay.backup;

import dev.belay.input.CheckedJson;
import dev.belay.model.OffsiteRepository;
import dev.belay.os.Await;
import dev.belay.os.BackgroundPriority;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Runs restic on one repository. Each restic snapshot holds one backup and those that it depends
 * on. All methods block.
 */
public final class Restic {
    static final String TAG = "belay";
    static final String DOUBTFUL_TAG = "doubtful";
    static final String VM_TAG = "vm=";
    static final String BACKUP_TAG = "backup=";
    static final String CLUSTER_TAG = "cluster=";
    static final String LINEAGE_TAG = "lineage=";
    static final String SEQUENCE_TAG = "sequence=";
    static final String BYTES_TAG = "bytes=";
    private static final String UNKNOWN = "unknown";
    private static final Duration LOCK_TIMEOUT = Duration.ofHours(6);
    private static final long LOCK_RETRY_MILLIS = 10_000;

    /** restic itself would retry an unreachable repository for 15 minutes. */
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(60);

    private static final Pattern REFUSED_REMOVAL =
            Pattern.compile("(?i)remove.*(forbidden|access ?denied|permission denied)");

    private final OffsiteRepository repository;
    private final Map<String, String> environment;
    private final Runnable onActivity;

    /**
     * One off-site copy.
     *
     * @param chain the names of the backups in it
     * @param host the VM's ID at the time, a slash, and the series
     * @param lineage the VM's first ID; empty in copies from Belay 0.4.0
     * @param sequence orders the copies of a VM; 0 in copies from Belay 0.4.0
     * @param bytes the size of the data files in a complete copy; empty in copies from Belay 0.4.0
     */
    public record Snapshot(
            String id,
            String vm,
            String backup,
            Instant copiedAt,
            List<String> chain,
            boolean isDoubtful,
            String host,
            Optional<String> cluster,
            Optional<String> lineage,
            long sequence,
            Optional<Long> bytes) {
        /** Only copies without a sequence number fall back on a clock. */
        static final Comparator<Snapshot> OLDEST_FIRST =
                Comparator.comparingLong(Snapshot::sequence).thenComparing(Snapshot::copiedAt);

        String vmId() {
            return host.replaceFirst("/.*", "");
        }
    }

    /**
     * Reads the credentials.
     *
     * @param onActivity called several times a second while restic runs; throws to cancel
     */
    public Restic(OffsiteRepository repository, Runnable onActivity) throws IOException {
        this.repository = repository;
        this.onActivity = onActivity;
        // A system service has no HOME, without which restic keeps no cache. Two threads leave the
        // CPUs to the guests.
        environment =
                new HashMap<>(
                        Map.of(
                                "HOME",
                                System.getProperty("user.home"),
                                "GOMAXPROCS",
                                "2",
                                "RESTIC_PROGRESS_FPS",
                                "1"));
        environment.putAll(ResticCredentials.read(Path.of(repository.credentialsFile())));
        environment.put(
                "RESTIC_REPOSITORY",
                ResticCredentials.withLogin(repository.location(), environment));
    }

    /** Checks that the repository is reachable and the password is right. */
    public void connect() throws IOException {
        requireInstalled();
        var result = runBriefly("cat", "config", "--no-lock");
        if (result.output().contains("wrong password")) {
            throw new IOException(
                    "The password in %s is wrong for %s"
                            .formatted(repository.credentialsFile(), repository.location()));
        }
        if (!result.isSuccess()) {
            throw unreachable(errorOf(result));
        }
    }

    /**
     * Only an operator does this. A job can be interrupted, and repeating an interrupted creation
     * leaves an unusable repository.
     */
    public void create() throws IOException {
        requireInstalled();
        var result = runBriefly("init");
        if (!result.isSuccess() && !result.output().contains("already")) {
            throw new IOException("Cannot create the repository: " + errorOf(result));
        }
    }

    private static void requireInstalled() throws IOException {
        if (!Tool.run(CONNECT_TIMEOUT, List.of("restic", "version")).isSuccess()) {
            throw new IOException(
                    "restic is not installed. Install version 0.14 or newer, for example: apt install restic");
        }
    }

    private Tool.Result runBriefly(String... arguments) throws IOException {
        var deadline = TimeMark.after(CONNECT_TIMEOUT);
        return command(Path.of("/"), List.of(arguments))
                .run(_ -> {
                    onActivity.run();
                    if (deadline.hasPassed()) {
                        throw unreachable(
                                "no response within %d s".formatted(CONNECT_TIMEOUT.toSeconds()));
                    }
                });
    }

    private IOException unreachable(String detail) {
        return new IOException(
                "Cannot open %s. Check the address, the network and the keys in %s. A new repository needs 'belay backup offsite init' (%s)"
                        .formatted(repository.location(), repository.credentialsFile(), detail));
    }

    /** Lists Belay's snapshots. Those of each VM come oldest first. */
    public List<Snapshot> snapshots() throws IOException {
        return snapshots(TAG);
    }

    List<Snapshot> snapshots(String tag) throws IOException {
        var snapshots = new ArrayList<Snapshot>();
        runJson(
                Path.of("/"),
                List.of("snapshots", "--no-lock", "--tag", tag),
                json -> {
                    if (json.isObject()) {
                        snapshots.add(
                                new Snapshot(
                                        json.path("id").asString(""),
                                        tag(json, VM_TAG).orElse(UNKNOWN),
                                        tag(json, BACKUP_TAG).orElse(UNKNOWN),
                                        Instant.parse(json.path("time").asString("")),
                                        json.path("paths")
                                                .valueStream()
                                                .map(path ->
                                                        path.asString("").replaceFirst(".*/", ""))
                                                .toList(),
                                        json.path("tags")
                                                .valueStream()
                                                .map(item -> item.asString(""))
                                                .anyMatch(DOUBTFUL_TAG::equals),
                                        json.path("hostname").asString(""),
                                        tag(json, CLUSTER_TAG),
                                        tag(json, LINEAGE_TAG),
                                        numberTag(json, SEQUENCE_TAG).orElse(0L),
                                        numberTag(json, BYTES_TAG)));
                    }
                });
        snapshots.sort(Snapshot.OLDEST_FIRST);
        return snapshots;
    }

    private static Optional<Long> numberTag(JsonNode snapshot, String prefix) {
        return tag(snapshot, prefix)
                .filter(text -> text.matches("[0-9]{1,18}"))
                .map(Long::parseLong);
    }

    private static Optional<String> tag(JsonNode snapshot, String prefix) {
        return snapshot.path("tags")
                .valueStream()
                .map(item -> item.asString(""))
                .filter(tag -> tag.startsWith(prefix))
                .map(tag -> tag.substring(prefix.length()))
                .filter(BackupDirectory.FILE_NAME.asMatchPredicate())
                .findFirst();
    }

    void saveText(String tag, String text) throws IOException {
        run(
                command(
                                Path.of("/"),
                                List.of(
                                        "backup", "--quiet", "--stdin", "--host", tag, "--tag",
                                        tag))
                        .withInput(text));
    }

    /**
     * Tries to remove a snapshot.
     *
     * @return whether the storage answered that this is not allowed
     */
    boolean isForgetRefused(String id) throws IOException {
        var messages = new AtomicReference<>("");
        var tool = command(Path.of("/"), List.of("forget", id)).withMessageListener(messages::set);
        BooleanSupplier isRefused = () -> REFUSED_REMOVAL.matcher(messages.get()).find();
        try {
            run(
                    tool,
                    _ -> {
                        onActivity.run();
                        // restic 0.14 would repeat the request for minutes.
                        if (isRefused.getAsBoolean()) {
                            throw new IOException("The removal was refused");
                        }
                    });
        } catch (IOException e) {
            if (!isRefused.getAsBoolean()) {
                throw e;
            }
        }
        // A restic that was killed has left its lock.
        run("unlock");
        return isRefused.getAsBoolean();
    }

    void run(String... arguments) throws IOException {
        run(
                command(
                        Path.of("/"),
                        Stream.concat(Stream.of("--quiet"), Stream.of(arguments)).toList()));
    }

    /**
     * Passes each JSON message, or each element of a JSON array, to the consumer on another thread.
     */
    void runJson(Path directory, List<String> arguments, Consumer<JsonNode> consumer)
            throws IOException {
        run(
                command(directory, Stream.concat(Stream.of("--json"), arguments.stream()).toList())
                        .withOutputReader(output -> CheckedJson.forEachValue(output, consumer)));
    }

    private void run(Tool tool) throws IOException {
        run(tool, _ -> onActivity.run());
    }

    private void run(Tool tool, Tool.Listener listener) throws IOException {
        var result = tool.run(listener);
        var deadline = TimeMark.after(LOCK_TIMEOUT);
        // A check holds its lock throughout, and restic 0.14 cannot wait for that.
        while (!result.isSuccess()
                && result.output().contains("is already locked")
                && !deadline.hasPassed()
                && Await.sleepMillis(LOCK_RETRY_MILLIS)) {
            onActivity.run();
            var _ = runBriefly("unlock");
            result = tool.run(listener);
        }
        if (!result.isSuccess()) {
            throw new IOException("restic failed: " + errorOf(result));
        }
    }

    /**
     * After errors on single files, restic's last line only counts them, so the first one is the
     * cause.
     */
    private static String errorOf(Tool.Result result) {
        return result.output()
                .lines()
                .filter(line ->
                        line.startsWith("Fatal: ") || line.startsWith("ignoring error for "))
                .findFirst()
                .orElseGet(result::errorMessage)
                .replaceFirst("^(Fatal:|ignoring error for) ", "")
                .replaceAll("(://[^/:@ ]*):[^/@ ]*@", "$1:***@");
    }

    private Tool command(Path directory, List<String> arguments) {
        return Tool.of(
                        Stream.of(
                                        BackgroundPriority.PREFIX,
                                        List.of("env", "-C", directory.toString(), "restic"),
                                        // restic 0.14 does not read this variable itself.
                                        Stream.ofNullable(environment.get("RESTIC_CACERT"))
                                                .map("--cacert="::concat)
                                                .toList(),
                                        arguments)
                                .flatMap(List::stream)
                                .toList())
                .withEnvironment(environment);
    }
}
