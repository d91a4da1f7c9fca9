package dev.belay.link;

import dev.belay.cluster.NodeDirectory;
import dev.belay.config.NodeSettings;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.link.LinkReport;
import dev.belay.decision.link.LinkReport.LinkPath;
import dev.belay.decision.link.LinkReport.NicAddress;
import dev.belay.decision.link.Subnet;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.tunnel.ReversePathFilter;
import dev.belay.tunnel.SystemTools;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the cluster's links on this node. They are also saved in a file, because a node that
 * boots with a dead main link needs them to reach the cluster log.
 */
public final class LocalLinks {
    private static final Logger LOG = LoggerFactory.getLogger(LocalLinks.class);

    /** How often changes to the machine's addresses and routing rules are noticed. */
    private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(10);

    private static final int MAX_UNANSWERED_QUERIES = 3;

    private final NodeDirectory nodes;
    private final Path savedFile;
    private final LinkRouting routing;
    private final LinkProber prober;
    private final ElectionDelay electionDelay = new ElectionDelay();

    /** A host name that stops resolving keeps its last address. */
    private final Map<ServerName, String> nodeAddresses = new ConcurrentHashMap<>();

    private ClusterLinks links = ClusterLinks.NONE;

    /** Empty if the file is damaged. */
    private Optional<ClusterLinks> savedLinks = Optional.empty();

    private boolean areLinksKnown = true;
    private TimeMark nextRefresh = TimeMark.now();
    private int unansweredQueries;
    private boolean isTornDown;
    private boolean hasApplied;
    private Optional<String> routingProblem = Optional.empty();
    private volatile LinkPlan plan = LinkPlan.NONE;
    private volatile List<NicAddress> nics = List.of();
    private volatile List<LinkPath> paths = List.of();
    private volatile String problem = "";

    public LocalLinks(NodeSettings settings, SystemTools tools) {
        int port = settings.intValue("cluster.link-port");
        nodes = settings.nodeDirectory();
        savedFile = settings.dataDir().resolve("links");
        routing = new LinkRouting(tools, port, settings.intValue("tunnel.port"));
        prober = new LinkProber(settings.linkProberProgram(), settings.runDir(), port);
    }

    /** Applies the saved links. A failure does not keep the node from starting. */
    public synchronized void start() {
        try {
            links = SavedLinks.read(savedFile);
            savedLinks = Optional.of(links);
        } catch (IOException e) {
            areLinksKnown = false;
            LOG.error(
                    "keeping the current routes until the cluster log is available: {}",
                    e.getMessage());
        }
        if (links.links().isEmpty()) {
            return;
        }
        // After a restart of the process, everything is still in place, and the lease is more
        // urgent.
        if (prober.isAlive()) {
            refreshNics();
        } else {
            reconcile();
        }
    }

    public synchronized void setLinks(ClusterLinks newLinks) {
        areLinksKnown = true;
        if (!isTornDown && !newLinks.equals(links)) {
            links = newLinks;
            nextRefresh = TimeMark.now();
        }
    }

    /** Stops using the links for good, because this node was removed from the cluster. */
    public synchronized void tearDown() {
        setLinks(ClusterLinks.NONE);
        isTornDown = true;
        reconcile();
    }

    /** Repairs any deviation from the links, and reads their state. Call this every second. */
    public synchronized void reconcile() {
        if (!areLinksKnown) {
            return;
        }
        // Save first, or a restart could remove routes that are in use.
        var saveProblem = save();
        try {
            apply(currentPlan());
            var statusProblem = readStatus();
            problem = saveProblem.orElse(statusProblem);
        } catch (IOException e) {
            if (problem.isEmpty()) {
                LOG.error("cannot set up the cluster links; will retry: {}", e.getMessage());
            }
            paths = List.of();
            problem = "Setting up the links failed: %s.".formatted(e.getMessage());
        }
    }

    /** Returns any problem, because a full disk must not keep the links from working. */
    private Optional<String> save() {
        try {
            if (!savedLinks.equals(Optional.of(links))) {
                SavedLinks.write(savedFile, links);
                savedLinks = Optional.of(links);
            }
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of(
                    "Cannot save the links for the next boot: %s.".formatted(e.getMessage()));
        }
    }

    private LinkPlan currentPlan() throws IOException {
        if (links.links().isEmpty()) {
            return LinkPlan.NONE;
        }
        nodeAddresses.keySet().removeIf(name -> nodes.node(name).isEmpty());
        for (var node : nodes.nodes()) {
            resolve(node);
            // The name server may be behind the dead link, so the previous process's prober must
            // stay.
            if (!hasApplied && !nodeAddresses.containsKey(node.name()) && prober.isAlive()) {
                throw new IOException("cannot resolve " + node.address());
            }
        }
        return LinkPlan.of(links, nodes.self(), nodeAddresses);
    }

    private void resolve(NodeDirectory.Node node) {
        try {
            if (InetAddress.getByName(node.address()) instanceof Inet4Address address) {
                nodeAddresses.put(node.name(), address.getHostAddress());
            }
        } catch (UnknownHostException e) {
            LOG.debug("cannot resolve {}", node.address(), e);
        }
    }

    private void apply(LinkPlan newPlan) throws IOException {
        boolean isNeeded = !newPlan.equals(LinkPlan.NONE);
        if (!links.links().isEmpty() && (nextRefresh.hasPassed() || !newPlan.equals(plan))) {
            nics = LocalNics.list();
            if (isNeeded) {
                routing.install(newPlan);
                routingProblem = routing.rerouteUserspaceTunnel();
                ReversePathFilter.loosen(
                        nics.stream()
                                .filter(nic ->
                                        isOnAddedLink(nic)
                                                || nic.address().equals(newPlan.ownAddress()))
                                .map(NicAddress::device)
                                .toList());
            }
            nextRefresh = TimeMark.after(REFRESH_INTERVAL);
        }
        boolean mustReplaceProber =
                isNeeded ? !prober.isRunning(newPlan) : (!hasApplied || !plan.equals(newPlan));
        hasApplied = true;
        plan = newPlan;
        if (mustReplaceProber) {
            prober.stop();
            routing.removeObsolete(newPlan);
            if (isNeeded) {
                prober.start(newPlan);
            }
        }
    }

    private boolean isOnAddedLink(NicAddress nic) {
        return links.links().stream().anyMatch(link -> link.network().contains(nic.address()));
    }

    /** Returns any problem that the probes reveal. */
    private String readStatus() throws IOException {
        var status = plan.equals(LinkPlan.NONE) ? Optional.of("") : prober.queryStatus();
        if (status.isPresent()) {
            unansweredQueries = 0;
            var newPaths = LinkProber.parseStatus(status.get(), nodes.self(), plan);
            newPaths.stream()
                    .filter(path -> path.inUse() && !wasInUse(path))
                    .forEach(path ->
                            LOG.info("traffic to {} uses the link {}", path.to(), path.link()));
            paths = newPaths;
            return LocalNics.findCrossedLink(nics, LinkProber.parseReceivingDevices(status.get()))
                    .or(() -> routingProblem.filter(_ -> !plan.equals(LinkPlan.NONE)))
                    .orElse("");
        }
        if (++unansweredQueries % MAX_UNANSWERED_QUERIES == 0) {
            prober.stop();
            throw new IOException("the link prober does not answer");
        }
        return problem;
    }

    private boolean wasInUse(LinkPath path) {
        return paths.stream()
                .anyMatch(old ->
                        old.inUse()
                                && old.to().equals(path.to())
                                && old.link().equals(path.link()));
    }

    /** Returns the smallest MTU of the added links, or empty if this node has none. */
    public synchronized OptionalInt smallestMtu() {
        return nics.stream().filter(this::isOnAddedLink).mapToInt(NicAddress::mtu).min();
    }

    /** Returns this machine's address in a subnet, as of the last few seconds. */
    public Optional<String> addressIn(Subnet subnet) {
        return nics.stream().map(NicAddress::address).filter(subnet::contains).findFirst();
    }

    private void refreshNics() {
        try {
            nics = LocalNics.list();
        } catch (IOException e) {
            LOG.debug("keeping the previous addresses", e);
        }
    }

    public LinkReport report() {
        resolve(nodes.selfNode());
        refreshNics();
        return new LinkReport(
                nodes.self().value(),
                nodeAddresses.getOrDefault(nodes.self(), ""),
                nics,
                paths,
                problem);
    }

    /** Blocks briefly if a link has just failed; see {@link ElectionDelay}. */
    public void awaitSwitch() {
        if (!plan.equals(LinkPlan.NONE)) {
            prober.timeSinceDisturbance()
                    .map(electionDelay::remaining)
                    .filter(Duration::isPositive)
                    .ifPresent(delay -> Await.sleepMillis(delay.toMillis()));
        }
    }
}
