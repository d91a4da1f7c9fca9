package dev.belay.system;

import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.lab.PartFault;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestWatcher;

/**
 * A lab for one test class, of two servers and a witness unless it says otherwise, or the one that
 * several classes share; when a test fails, the last lines of its nodes' logs and of its guests'
 * consoles.
 */
final class LabExtension implements BeforeAllCallback, AfterAllCallback, TestWatcher {
    private static final int LINES = 60;

    /** With this variable all that these tests do happens inside the encrypted tunnel. */
    private static final String ENCRYPTED = "BELAY_ENCRYPTED_LABS";

    private final String name;
    private final int servers;
    private final int witnesses;
    private final UnaryOperator<LabOptions> more;
    private boolean shared;
    private boolean failed;
    private @Nullable Lab lab;

    /**
     * @param name up to a dozen letters; unique among the classes
     */
    LabExtension(String name) {
        this(name, options -> options);
    }

    LabExtension(String name, Map<String, String> environment) {
        this(name, options -> options.withEnvironment(environment));
    }

    LabExtension(String name, UnaryOperator<LabOptions> more) {
        this(name, 2, 1, more);
    }

    LabExtension(String name, int servers, int witnesses, UnaryOperator<LabOptions> more) {
        this.name = name;
        this.servers = servers;
        this.witnesses = witnesses;
        this.more = more;
    }

    /**
     * A lab that all classes share which test neither a start nor a first state: nodes that have
     * just started are slow, and keep the machine busy. It has two servers and a witness. Servers
     * that are lost over and over are used over and over, without quarantine. Each class finds all
     * of it well and without VMs; after one that failed the next has a new one.
     */
    static LabExtension shared() {
        var extension =
                new LabExtension(
                        "shared", options -> options.withSettings("belay.calm.cool-down = 1s"));
        extension.shared = true;
        return extension;
    }

    boolean isShared() {
        return shared;
    }

    Lab lab() {
        if (lab == null) {
            throw new IllegalStateException("the lab is not up");
        }
        return lab;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        lab = shared ? SharedLab.take(context, this::up) : up();
    }

    private Lab up() {
        return Lab.up(
                more.apply(
                        LabOptions.of(name, servers, witnesses)
                                .withPatience(Cluster.PATIENCE)
                                .boundToThisProcess()
                                .withTunnel(System.getenv(ENCRYPTED) != null)));
    }

    @Override
    public void testFailed(ExtensionContext context, Throwable cause) {
        failed = true;
        if (lab != null) {
            for (var node : lab.nodes()) {
                System.err.println(
                        "--- last lines of "
                                + node
                                + " when "
                                + context.getDisplayName()
                                + " failed");
                lab.lastLogLines(node, LINES).forEach(System.err::println);
            }
            printConsoles(lab);
            // Now, as the next test may reboot a node, which empties its run directory.
            lab.saveLogs(context.getRequiredTestMethod().getName())
                    .ifPresent(logs -> System.err.println("--- all logs of the lab: " + logs));
        }
    }

    private static void printConsoles(Lab lab) {
        try {
            for (var vm : lab.get("/api/v1/vms").orElseThrow()) {
                var name = vm.path("name").asText();
                System.err.println("--- last lines on the console of " + name);
                System.err.println(Api.text(lab, "/api/v1/vms/" + name + "/console"));
            }
        } catch (RuntimeException e) {
            System.err.println("--- nobody shows the guests' consoles: " + e.getMessage());
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        if (lab == null) {
            return;
        }
        var kept = false;
        try {
            if (shared && !failed && context.getExecutionException().isEmpty()) {
                leaveAsFound(lab);
                SharedLab.giveBack(context, lab);
                kept = true;
            }
        } finally {
            if (!kept) {
                lab.down();
            }
        }
    }

    private static void leaveAsFound(Lab lab) throws IOException {
        for (var node : lab.nodes()) {
            lab.start(node);
            lab.resume(node);
            lab.heal(node);
            lab.repair(node, PartFault.Part.values());
        }
        lab.awaitReady(Cluster.PATIENCE);
        var cluster = new Cluster(lab);
        for (var vm : lab.get("/api/v1/vms").orElseThrow()) {
            cluster.delete(vm.path("name").asText());
        }
        await().atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() ->
                        lab.servers().stream()
                                .map(server -> cluster.node(server).path("state").asText())
                                .allMatch("up"::equals));
        deleteSharedDisks(lab);
    }

    /** They outlive their VMs, so a later VM of the same name would find an earlier one's data. */
    private static void deleteSharedDisks(Lab lab) throws IOException {
        try (var disks = Files.list(Files.createDirectories(lab.sharedFolder()))) {
            for (var disk : disks.toList()) {
                Files.delete(disk);
            }
        }
    }
}
