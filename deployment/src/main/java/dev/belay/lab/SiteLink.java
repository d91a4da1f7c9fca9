package dev.belay.lab;

import java.time.Duration;
import java.util.stream.Stream;

/**
 * Joins the client networks of two labs through a {@link LinkRelay}, so that they are two sites. A
 * guest keeps its address at both, and this machine reaches it through its first lab's bridge.
 *
 * <pre>
 *   blycN ==== site-here   relay   site-there ==== blycM
 * </pre>
 */
public final class SiteLink {
    private static final String HERE = "site-here";
    private static final String THERE = "site-there";

    private final LabHandle first;
    private final LabHandle second;

    /** The link lives in the first lab, and ends with it. */
    SiteLink(LabHandle first, LabHandle second) {
        this.first = first;
        this.second = second;
    }

    /** Connects the labs, or changes and heals their link. The values apply to each direction. */
    public void connect(Duration delay, int megabitsPerSecond) {
        relay().stop();
        plug(first, HERE);
        plug(second, THERE);
        relay().start(HERE, THERE, delay, megabitsPerSecond);
    }

    private void plug(LabHandle lab, String device) {
        var bridge = LabPlan.clientBridge(lab.state().number());
        var port = bridge + "s";
        if (!Shell.tryRun("", "ip", "-n", namespace(), "link", "show", device).isOk()) {
            // This machine has an address on both bridges, and must answer for each only there.
            LabNetwork.trySysctl("/proc/sys/net/ipv4/conf/" + bridge + "/arp_ignore", "1");
            Shell.run(
                    "ip",
                    "link",
                    "add",
                    "name",
                    port,
                    "master",
                    bridge,
                    "up",
                    "type",
                    "veth",
                    "peer",
                    "name",
                    device,
                    "netns",
                    namespace());
        }
        Shell.run("ip", "-n", namespace(), "link", "set", device, "up");
    }

    /** Silently drops all traffic, until the next {@link #connect}. */
    public void cut() {
        relay().stop();
    }

    /**
     * Pairs the clusters. Each calls the other by its lab's name, and allows the test guest's
     * files.
     */
    public void pair() {
        var settings = LabStore.JSON.createObjectNode();
        Stream.of("BELAY_GUEST_KERNEL", "BELAY_GUEST_INITRD")
                .flatMap(name -> Stream.ofNullable(System.getenv(name)))
                .forEach(settings.putArray("files")::add);
        var invitation =
                LabApi.post(
                        second.apiUris(),
                        "/api/v1/sites/%s/invitation".formatted(first.name()),
                        settings);
        LabApi.put(
                first.apiUris(),
                "/api/v1/sites/" + second.name(),
                settings.set("invitation", invitation.path("invitation")));
    }

    private String namespace() {
        return LabPlan.switchNamespace(first.name());
    }

    private RelayLauncher relay() {
        return new RelayLauncher(
                namespace(), "the-sites", first.directory().resolve("site-relay.log"));
    }
}
