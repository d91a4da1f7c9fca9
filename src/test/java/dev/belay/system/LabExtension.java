package dev.belay.system;

import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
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
 * Gives a test class a lab: a cluster simulated on this machine, by default with two servers and a
 * witness. When a test fails, prints the last lines of the node logs and guest consoles.
 */
final class LabExtension implements BeforeAllCallback, AfterAllCallback, TestWatcher {
    private static final int LOG_TAIL_LINES = 60;

    /** If this environment variable is set, all labs encrypt their cluster traffic. */
    private static final String ENCRYPTION_ENV_VAR = "BELAY_ENCRYPTED_LABS";

    private final String labName;
    private final int serverCount;
    private final int witnessCount;
    private final UnaryOperator<LabOptions> customizer;
    private boolean shared;
    private boolean hasFailedTest;
    private @Nullable Lab lab;

    /**
     * Creates an extension with a dedicated lab.
     *
     * @param labName at most 12 letters, unique among the test classes
     */
    LabExtension(String labName) {
        this(labName, options -> options);
    }

    LabExtension(String labName, Map<String, String> environment) {
        this(labName, options -> options.withEnvironment(environment));
    }

    LabExtension(String labName, UnaryOperator<LabOptions> customizer) {
        this(labName, 2, 1, customizer);
    }

    LabExtension(
            String labName,
            int serverCount,
            int witnessCount,
            UnaryOperator<LabOptions> customizer) {
        this.labName = labName;
        this.serverCount = serverCount;
        this.witnessCount = witnessCount;
        this.customizer = customizer;
    }

    /**
     * Returns an extension that shares its lab with other test classes. Sharing saves time, because
     * newly started nodes are slow and CPU-intensive. Tests of startup or of the initial state need
     * a dedicated lab instead.
     *
     * <p>Each test class receives a healthy lab without VMs. If a test fails, the lab is replaced
     * before the next class runs.
     *
     * <p>The shared lab shortens the quarantine of repeatedly failing servers to one second.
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
        lab = shared ? SharedLab.acquire(context, this::startLab) : startLab();
    }

    private Lab startLab() {
        return Lab.up(
                customizer.apply(
                        LabOptions.of(labName, serverCount, witnessCount)
                                .withStartupTimeout(ClusterDriver.TIMEOUT)
                                .boundToThisProcess()
                                .withEncryption(System.getenv(ENCRYPTION_ENV_VAR) != null)));
    }

    @Override
    public void testFailed(ExtensionContext context, Throwable cause) {
        hasFailedTest = true;
        if (lab != null) {
            for (var node : lab.nodes()) {
                System.err.println(
                        "--- last lines of "
                                + node
                                + " when "
                                + context.getDisplayName()
                                + " failed");
                lab.lastLogLines(node, LOG_TAIL_LINES).forEach(System.err::println);
            }
            printConsoles(lab);
            // Save the logs now, because the next test may reboot a node, which empties its run
            // directory.
            lab.saveLogs(context.getRequiredTestMethod().getName())
                    .ifPresent(logs -> System.err.println("--- all logs of the lab: " + logs));
        }
    }

    private static void printConsoles(Lab lab) {
        try {
            for (var vm : lab.get("/api/v1/vms").orElseThrow()) {
                var vmName = vm.path("name").asString();
                System.err.println("--- last lines on the console of " + vmName);
                System.err.println(RawApi.getText(lab, "/api/v1/vms/" + vmName + "/console"));
            }
        } catch (RuntimeException e) {
            System.err.println("--- could not fetch the guest consoles: " + e.getMessage());
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        if (lab == null) {
            return;
        }
        var returnedForReuse = false;
        try {
            if (shared && !hasFailedTest && context.getExecutionException().isEmpty()) {
                resetLab(lab);
                SharedLab.release(context, lab);
                returnedForReuse = true;
            }
        } finally {
            if (!returnedForReuse) {
                lab.down();
            }
        }
    }

    private static void resetLab(Lab lab) throws IOException {
        for (var node : lab.nodes()) {
            lab.start(node);
            lab.resume(node);
        }
        lab.repairAll();
        lab.awaitReady(ClusterDriver.TIMEOUT);
        var cluster = new ClusterDriver(lab);
        for (var vm : lab.get("/api/v1/vms").orElseThrow()) {
            cluster.deleteVm(vm.path("name").asString());
        }
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        lab.servers().stream()
                                .map(server -> cluster.node(server).path("state").asString())
                                .allMatch("up"::equals));
        clearSharedStorage(lab);
    }

    /**
     * Deletes the disks that deleted VMs have left on shared storage. Otherwise a later VM of the
     * same name would find stale data.
     */
    private static void clearSharedStorage(Lab lab) throws IOException {
        try (var disks = Files.list(Files.createDirectories(lab.sharedDirectory()))) {
            for (var disk : disks.toList()) {
                Files.delete(disk);
            }
        }
    }
}
