package dev.belay.lab;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Immutable options for starting a {@link Lab}, which is a test cluster on this machine. Each
 * {@code with…} method returns a copy.
 */
public final class LabOptions {
    @FunctionalInterface
    public interface ProgressListener {
        void report(String line);
    }

    private final String name;
    private final int serverCount;
    private final int witnessCount;
    private Path home = LabStore.defaultHome();
    private boolean boundToProcess;
    private boolean replacesExisting;
    private boolean keepsFailedLab;
    private Duration startupTimeout;
    private List<String> nodeCommand = List.of();
    private Map<String, String> environment = Map.of();
    private String settings = "";
    private FenceBehavior fenceBehavior = FenceBehavior.OFF;
    private boolean hasFakeClock;
    private boolean hasBadSectors;
    private boolean encrypted;
    private boolean hasSecondLink;
    private boolean formsClusterByJoining;
    private Optional<Path> restoreFrom = Optional.empty();
    private ProgressListener progressListener = _ -> {};

    private LabOptions(String name, int serverCount, int witnessCount) {
        this.name = name;
        this.serverCount = serverCount;
        this.witnessCount = witnessCount;
        this.startupTimeout = LabPlan.startupTimeout(serverCount + witnessCount);
    }

    /**
     * Returns the default options, with which the lab reports no progress and outlives this
     * process.
     */
    public static LabOptions of(String name, int serverCount, int witnessCount) {
        return new LabOptions(name, serverCount, witnessCount);
    }

    /**
     * Sets the parent directory of the lab's files. Keep the path short, because the files include
     * Unix sockets, whose paths have a length limit.
     */
    public LabOptions withHome(Path directory) {
        return with(copy -> copy.home = directory);
    }

    /**
     * Binds the lab to this process. If the process exits and leaves the lab behind, starting any
     * other lab cleans it up.
     */
    public LabOptions boundToThisProcess() {
        return with(copy -> copy.boundToProcess = true);
    }

    /** Replaces a running lab of the same name instead of failing. */
    public LabOptions withReplaceExisting(boolean enabled) {
        return with(copy -> copy.replacesExisting = enabled);
    }

    /** Keeps a lab that failed to start, for inspection. */
    public LabOptions withKeepFailedLab(boolean enabled) {
        return with(copy -> copy.keepsFailedLab = enabled);
    }

    /**
     * Sets how long to wait for the initial nodes to become ready. The same timeout then applies
     * again while the cluster upgrades to its latest version.
     */
    public LabOptions withStartupTimeout(Duration startupTimeout) {
        return with(copy -> copy.startupTimeout = startupTimeout);
    }

    /**
     * Sets the command that starts a node. The configuration file is appended as the last argument.
     * An empty list selects {@link #defaultNodeCommand}.
     */
    public LabOptions withNodeCommand(List<String> command) {
        return with(copy -> copy.nodeCommand = List.copyOf(command));
    }

    /** Returns the command that starts a Belay node from the same build as this class. */
    public static List<String> defaultNodeCommand() {
        return NodeFiles.nodeCommand();
    }

    /**
     * Sets environment variables for the nodes, in addition to this process's {@code BELAY_*}
     * variables.
     */
    public LabOptions withEnvironment(Map<String, String> variables) {
        return with(copy -> copy.environment = Map.copyOf(variables));
    }

    /** Sets overrides for every node's {@code belay.conf}. */
    public LabOptions withSettings(String hocon) {
        return with(copy -> copy.settings = hocon);
    }

    /**
     * Gives every server a simulated fence agent, which the cluster calls to power off a failed
     * server.
     */
    public LabOptions withFenceAgents(FenceBehavior behavior) {
        return with(copy -> copy.fenceBehavior = behavior);
    }

    /**
     * Lets {@link Lab#shiftClock} shift the nodes' wall clocks. This requires gcc, unless the
     * prebuilt clock library is installed.
     */
    public LabOptions withFakeClock(boolean enabled) {
        return with(copy -> copy.hasFakeClock = enabled);
    }

    /**
     * Builds the servers' drives so that {@link DiskCopy#makeUnreadable} works. This requires
     * xfsprogs, and makes flushes slower.
     */
    public LabOptions withBadSectors(boolean enabled) {
        return with(copy -> copy.hasBadSectors = enabled);
    }

    /** Sets the number of cluster networks, each with its own switch. */
    public LabOptions withLinks(int count) {
        if (count < 1 || count > 2) {
            throw new LabUsageException("a lab must have 1 or 2 links, not " + count);
        }
        return with(copy -> copy.hasSecondLink = count == 2);
    }

    /** Encrypts the traffic between nodes from the start. */
    public LabOptions withEncryption(boolean enabled) {
        return with(copy -> copy.encrypted = enabled);
    }

    /**
     * Forms the cluster node by node, like {@code belay init} and {@code belay join}. Otherwise the
     * cluster has a static node list, and {@link Lab#addServer} is unavailable.
     */
    public LabOptions withJoining(boolean enabled) {
        return with(copy -> copy.formsClusterByJoining = enabled);
    }

    /**
     * Starts from a copy of an earlier lab's directory, as if after a power cut. Both labs must
     * have the same number of nodes. Nodes keep their data and cluster addresses. Guests also keep
     * their addresses, so they are unreachable if the new lab gets a different subnet.
     */
    public LabOptions withRestoreFrom(Path directory) {
        return with(copy -> copy.restoreFrom = Optional.of(directory));
    }

    public LabOptions withProgress(ProgressListener listener) {
        return with(copy -> copy.progressListener = listener);
    }

    private LabOptions with(Consumer<LabOptions> change) {
        var copy = new LabOptions(name, serverCount, witnessCount);
        copy.home = home;
        copy.boundToProcess = boundToProcess;
        copy.replacesExisting = replacesExisting;
        copy.keepsFailedLab = keepsFailedLab;
        copy.startupTimeout = startupTimeout;
        copy.nodeCommand = nodeCommand;
        copy.environment = environment;
        copy.settings = settings;
        copy.fenceBehavior = fenceBehavior;
        copy.hasFakeClock = hasFakeClock;
        copy.hasBadSectors = hasBadSectors;
        copy.encrypted = encrypted;
        copy.hasSecondLink = hasSecondLink;
        copy.formsClusterByJoining = formsClusterByJoining;
        copy.restoreFrom = restoreFrom;
        copy.progressListener = progressListener;
        change.accept(copy);
        return copy;
    }

    /** Returns the names that the nodes will have, servers first. */
    public List<String> nodeNames() {
        return LabPlan.nodes(serverCount, witnessCount).stream()
                .map(LabPlan.PlannedNode::name)
                .toList();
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

    boolean isBoundToProcess() {
        return boundToProcess;
    }

    boolean replacesExisting() {
        return replacesExisting;
    }

    boolean keepsFailedLab() {
        return keepsFailedLab;
    }

    public Duration startupTimeout() {
        return startupTimeout;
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

    FenceBehavior fenceBehavior() {
        return fenceBehavior;
    }

    boolean hasFakeClock() {
        return hasFakeClock;
    }

    boolean hasBadSectors() {
        return hasBadSectors;
    }

    boolean hasSecondLink() {
        return hasSecondLink;
    }

    boolean isEncrypted() {
        return encrypted;
    }

    boolean formsClusterByJoining() {
        return formsClusterByJoining;
    }

    Optional<Path> restoreFrom() {
        return restoreFrom;
    }

    ProgressListener progressListener() {
        return progressListener;
    }
}
