package dev.belay.lab;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * What kind of lab {@link Lab#up(LabOptions)} is to bring up. Never changes: each {@code with…}
 * copies.
 */
public final class LabOptions {
    /** Where lines about the progress go. */
    @FunctionalInterface
    public interface ProgressListener {
        void report(String line);
    }

    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(60);

    private final String name;
    private final int serverCount;
    private final int witnessCount;
    private Path home = LabStore.defaultHome();
    private boolean boundToProcess;
    private boolean replace;
    private boolean keepFailed;
    private Duration timeout = DEFAULT_TIMEOUT;
    private List<String> nodeCommand = List.of();
    private Map<String, String> environment = Map.of();
    private String settings = "";
    private FenceBehavior fence = FenceBehavior.OFF;
    private boolean fakeClock;
    private boolean encrypted;
    private boolean joining;
    private Optional<Path> restoreFrom = Optional.empty();
    private ProgressListener progress = _ -> {};

    private LabOptions(String name, int serverCount, int witnessCount) {
        this.name = name;
        this.serverCount = serverCount;
        this.witnessCount = witnessCount;
    }

    /** A lab of real nodes that stays until it is taken down, and says nothing meanwhile. */
    public static LabOptions of(String name, int serverCount, int witnessCount) {
        return new LabOptions(name, serverCount, witnessCount);
    }

    /** Where the lab's files go; its path is short, as sockets lie below it. */
    public LabOptions withHome(Path directory) {
        return with(copy -> copy.home = directory);
    }

    /**
     * The lab belongs to this process: if it dies without taking the lab down, the next {@code up}
     * of any lab does it.
     */
    public LabOptions boundToThisProcess() {
        return with(copy -> copy.boundToProcess = true);
    }

    /** Takes down a lab of that name that is up, instead of refusing. */
    public LabOptions withReplace(boolean enabled) {
        return with(copy -> copy.replace = enabled);
    }

    /** Leaves a lab that did not get ready, for a look at it. */
    public LabOptions withKeepFailed(boolean enabled) {
        return with(copy -> copy.keepFailed = enabled);
    }

    /** How long all nodes together may take to get ready. */
    public LabOptions withStartupTimeout(Duration timeout) {
        return with(copy -> copy.timeout = timeout);
    }

    /**
     * The command of a node, its configuration file to be added as last word; empty: a real node
     * from the jars beside this class.
     */
    public LabOptions withNodeCommand(List<String> command) {
        return with(copy -> copy.nodeCommand = List.copyOf(command));
    }

    /** The default for {@link #withNodeCommand}. */
    public static List<String> defaultNodeCommand() {
        return NodeFiles.nodeCommand();
    }

    /** More environment variables for the nodes, on top of this process's own {@code BELAY_*}. */
    public LabOptions withEnvironment(Map<String, String> variables) {
        return with(copy -> copy.environment = Map.copyOf(variables));
    }

    /** More lines for every node's {@code belay.conf}, in HOCON; they win. */
    public LabOptions withSettings(String hocon) {
        return with(copy -> copy.settings = hocon);
    }

    /** Gives every server a fence agent that behaves so. */
    public LabOptions withFence(FenceBehavior behavior) {
        return with(copy -> copy.fence = behavior);
    }

    /** Lets {@link Lab#shiftClock} shift the nodes' wall clocks; needs gcc. */
    public LabOptions withFakeClock(boolean enabled) {
        return with(copy -> copy.fakeClock = enabled);
    }

    /** What nodes say to each other goes through Belay's tunnel from the start. */
    public LabOptions withEncryption(boolean enabled) {
        return with(copy -> copy.encrypted = enabled);
    }

    /**
     * The nodes become a cluster one after the other, as machines do by {@code belay init} and
     * {@code belay join}, instead of having a list of all in their configuration. Only in such a
     * lab more of them can {@link Lab#join}.
     */
    public LabOptions withJoining(boolean enabled) {
        return with(copy -> copy.joining = enabled);
    }

    /**
     * Brings an earlier lab of as many nodes back from a copy of its folder, as after a power cut:
     * with its data, and the cluster addresses that its journal knows. Guests keep their addresses,
     * too, which this machine reaches only if the lab happens to get its old number.
     */
    public LabOptions withRestoreFrom(Path directory) {
        return with(copy -> copy.restoreFrom = Optional.of(directory));
    }

    /** Gets a line now and then about what is going on. */
    public LabOptions withProgress(ProgressListener listener) {
        return with(copy -> copy.progress = listener);
    }

    private LabOptions with(Consumer<LabOptions> change) {
        var copy = new LabOptions(name, serverCount, witnessCount);
        copy.home = home;
        copy.boundToProcess = boundToProcess;
        copy.replace = replace;
        copy.keepFailed = keepFailed;
        copy.timeout = timeout;
        copy.nodeCommand = nodeCommand;
        copy.environment = environment;
        copy.settings = settings;
        copy.fence = fence;
        copy.fakeClock = fakeClock;
        copy.encrypted = encrypted;
        copy.joining = joining;
        copy.restoreFrom = restoreFrom;
        copy.progress = progress;
        change.accept(copy);
        return copy;
    }

    /** The names that the nodes will have, servers first. */
    public List<String> nodes() {
        return LabPlan.nodes(serverCount, witnessCount).stream().map(LabPlan.PlannedNode::name).toList();
    }

    String name() {
        return name;
    }

    int serverCount() {
        return serverCount;
    }

    int witnessCount() {
        return witnessCount;
    }

    Path home() {
        return home;
    }

    boolean boundToProcess() {
        return boundToProcess;
    }

    boolean replace() {
        return replace;
    }

    boolean keepFailed() {
        return keepFailed;
    }

    Duration timeout() {
        return timeout;
    }

    List<String> nodeCommand() {
        return nodeCommand;
    }

    Map<String, String> environment() {
        return environment;
    }

    String settings() {
        return settings;
    }

    FenceBehavior fence() {
        return fence;
    }

    boolean fakeClock() {
        return fakeClock;
    }

    boolean encrypted() {
        return encrypted;
    }

    boolean joining() {
        return joining;
    }

    Optional<Path> restoreFrom() {
        return restoreFrom;
    }

    ProgressListener progress() {
        return progress;
    }
}
