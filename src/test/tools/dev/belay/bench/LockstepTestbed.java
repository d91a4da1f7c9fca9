package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/**
 * A benchmark cluster on this machine, with two servers, a witness and one VM that can run in
 * lockstep.
 */
final class LockstepTestbed implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(120);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);
    private static final int MAX_LEADER_ATTEMPTS = 6;
    private static final String VM_PATH = "/api/v1/vms/" + RestartTestbed.VM_NAME;

    private final Lab lab;
    private final String guestAddress;

    private LockstepTestbed(Lab lab, String guestAddress) {
        this.lab = lab;
        this.guestAddress = guestAddress;
    }

    /**
     * Starts a cluster and a VM with a mirrored disk. This method does not wait until the VM
     * reaches the given protection level.
     */
    static LockstepTestbed start(String level, LabOptions.ProgressListener progress) {
        return start(level, TestVm.Disk.MIRRORED, progress);
    }

    static LockstepTestbed start(
            String level, TestVm.Disk disk, LabOptions.ProgressListener progress) {
        return start(RestartTestbed.options(), level, disk, progress);
    }

    static LockstepTestbed start(
            LabOptions options,
            String level,
            TestVm.Disk disk,
            LabOptions.ProgressListener progress) {
        progress.report("starting a lab and a VM with disk kind " + disk);
        var testVm =
                TestVm.of(RestartTestbed.VM_NAME)
                        .withLevel(level)
                        .withDisk(disk)
                        .withBootTimeout(TIMEOUT);
        return startWithCustomVm(options, lab -> lab.createVm(testVm).address());
    }

    /**
     * {@code createVm} must create a VM named {@link RestartTestbed#VM_NAME} and return its IP
     * address.
     */
    static LockstepTestbed startWithCustomVm(Function<Lab, String> createVm) {
        return startWithCustomVm(RestartTestbed.options(), createVm);
    }

    static LockstepTestbed startWithCustomVm(LabOptions options, Function<Lab, String> createVm) {
        var lab = Lab.up(options);
        try {
            return new LockstepTestbed(lab, createVm.apply(lab));
        } catch (RuntimeException e) {
            lab.down();
            throw e;
        }
    }

    Lab lab() {
        return lab;
    }

    String guestAddress() {
        return guestAddress;
    }

    @Override
    public void close() {
        lab.down();
    }

    JsonNode vmJson() {
        return lab.get(VM_PATH).orElseThrow(() -> new LabException("the VM no longer exists"));
    }

    String primaryServer() {
        return vmJson().path("primary").asString();
    }

    /**
     * Returns the report of the latest failover, or a missing JSON node if the VM has never failed
     * over.
     */
    JsonNode latestFailoverReport() {
        var reports = lab.get(VM_PATH + "/failovers").orElseThrow();
        return reports.path(reports.size() - 1);
    }

    long qemuPid(String server) {
        return lab.qemuProcesses(RestartTestbed.VM_NAME).stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow(() -> new LabException(server + " has no QEMU process for the VM"))
                .pid();
    }

    /**
     * Reads the VM once, because it is also running before its sync, and has a secondary during it.
     */
    private boolean isMirrored() {
        var vm = vmJson();
        return vm.path("current").asBoolean()
                && vm.path("state").asString().equals("Running")
                && vm.path("secondary").isString();
    }

    void awaitMirror() {
        await("the disk to be mirrored", this::isMirrored);
    }

    boolean isInLockstep() {
        return vmJson().path("state").asString().equals("Lockstep");
    }

    void awaitLockstep() {
        await("lockstep", this::isInLockstep);
    }

    /**
     * Waits until the VM is in lockstep and its primary is on the given server. The server is
     * checked because a node that was down may still report an earlier lockstep pair.
     */
    void awaitLockstepOn(String server) {
        await(
                "lockstep with the primary on " + server,
                () -> {
                    var vm = vmJson();
                    return vm.path("state").asString().equals("Lockstep")
                            && vm.path("primary").asString().equals(server);
                });
    }

    boolean isRaftLeaderOnPrimary() {
        return raftLeader().equals(primaryServer());
    }

    private String raftLeader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asString();
    }

    /**
     * Makes the VM's primary server the Raft leader. The server stays leader for at least ten
     * seconds, after which Belay transfers the leadership to another node.
     */
    void colocatePrimaryAndRaftLeader() {
        for (int attempts = 0; !isRaftLeaderOnPrimary(); attempts++) {
            if (attempts == MAX_LEADER_ATTEMPTS) {
                throw new LabException(primaryServer() + " did not become the Raft leader");
            }
            await("a Raft leader", () -> lab.nodes().contains(raftLeader()));
            var leader = raftLeader();
            if (lab.servers().contains(leader)) {
                switchOver();
            } else {
                lab.crashNodeProcess(leader);
                await("a new leader", () -> lab.servers().contains(raftLeader()));
                lab.awaitReady(leader, TIMEOUT);
            }
            awaitLockstep();
        }
    }

    private void switchOver() {
        var oldPrimary = primaryServer();
        lab.post(VM_PATH + "/switchover");
        await("the other server to take over", () -> !primaryServer().equals(oldPrimary));
    }

    void enterLockstep() {
        setProtectionLevel("system");
        awaitLockstep();
    }

    /** Leaves lockstep and waits until the secondary has terminated. */
    void leaveLockstep() {
        setProtectionLevel("restart");
        await(
                "the VM to leave lockstep and mirror its disk",
                () -> isMirrored() && lab.qemuProcesses(RestartTestbed.VM_NAME).size() == 1);
    }

    /** Leaves lockstep and power-cycles the guest, so that it rereads its disk. */
    void restartGuest() {
        leaveLockstep();
        lab.post(VM_PATH + "/stop?kill=true");
        await("the VM to stop", () -> vmJson().path("state").asString().equals("Stopped"));
        lab.post(VM_PATH + "/start");
        lab.awaitGuest(guestAddress, TIMEOUT);
    }

    /**
     * Sets the protection level, repeating the idempotent request until the VM reports that level.
     */
    private void setProtectionLevel(String level) {
        await(
                "the VM to be set to level " + level,
                () -> {
                    lab.post(VM_PATH + "/protect?level=" + level);
                    return vmJson().path("level").asString().equalsIgnoreCase(level);
                });
    }

    static void await(String description, BooleanSupplier condition) {
        var deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
        var lastError = "";
        while (true) {
            try {
                if (condition.getAsBoolean()) {
                    return;
                }
            } catch (LabException e) {
                // The API is temporarily unavailable, so keep polling.
                lastError = "; last error: " + e.getMessage();
            }
            if (System.nanoTime() > deadlineNanos) {
                throw new LabException(
                        "timed out waiting for "
                                + description
                                + " after "
                                + TIMEOUT.toSeconds()
                                + " s"
                                + lastError);
            }
            RestartTestbed.sleep(POLL_INTERVAL);
        }
    }
}
