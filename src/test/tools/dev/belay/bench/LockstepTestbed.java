package dev.belay.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** A lab of two servers and a witness, with a VM that can run on both of them. */
final class LockstepTestbed implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(120);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);
    private static final int MAX_LEADER_ATTEMPTS = 6;
    private static final String VM_PATH = "/api/v1/vms/" + RestartTestbed.VM;

    private final Lab lab;
    private final String guestAddress;

    private LockstepTestbed(Lab lab, String guestAddress) {
        this.lab = lab;
        this.guestAddress = guestAddress;
    }

    /**
     * Brings up a lab and a VM that is to run at this level, with a mirrored disk. It may not have
     * got there yet.
     */
    static LockstepTestbed start(String level, LabOptions.ProgressListener progress) {
        return start(level, TestVm.Disk.MIRRORED, progress);
    }

    static LockstepTestbed start(String level, TestVm.Disk disk, LabOptions.ProgressListener progress) {
        progress.report("starting a lab and a VM with disk kind " + disk);
        var vm = TestVm.of(RestartTestbed.VM).withLevel(level).withDisk(disk).withBootTimeout(TIMEOUT);
        return start(lab -> lab.createVm(vm).address());
    }

    /**
     * @param vm creates the VM, named {@link RestartTestbed#VM}, and returns its address
     */
    static LockstepTestbed start(Function<Lab, String> vm) {
        var lab = Lab.up(RestartTestbed.options());
        try {
            return new LockstepTestbed(lab, vm.apply(lab));
        } catch (RuntimeException e) {
            lab.down();
            throw e;
        }
    }

    Lab lab() {
        return lab;
    }

    /** The guest's address. */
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

    String primary() {
        return vmJson().path("primary").asText();
    }

    /** The report of the VM's newest failover; missing when there was none. */
    JsonNode latestFailoverReport() {
        var reports = lab.get(VM_PATH + "/failovers").orElseThrow();
        return reports.path(reports.size() - 1);
    }

    long qemuPid(String server) {
        return lab.qemus(RestartTestbed.VM).stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow(() -> new LabException(server + " has no QEMU process for the VM"))
                .pid();
    }

    boolean isInLockstep() {
        return vmJson().path("state").asText().equals("Lockstep");
    }

    void awaitLockstep() {
        await("lockstep", this::isInLockstep);
    }

    /**
     * Waits for lockstep with this server as the first. One that was away may still tell an older
     * state.
     */
    void awaitLockstepOn(String server) {
        await(
                "lockstep with the primary on " + server,
                () -> {
                    var vm = vmJson();
                    return vm.path("state").asText().equals("Lockstep")
                            && vm.path("primary").asText().equals(server);
                });
    }

    boolean isPrimaryRaftLeader() {
        return leader().equals(primary());
    }

    private String leader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asText();
    }

    /**
     * Has the journal led from the server that the VM runs on, in lockstep. Belay moves the
     * leadership away from there, but not before it has seen a better voter for ten seconds.
     */
    void makePrimaryRaftLeader() {
        for (int attempts = 0; !isPrimaryRaftLeader(); attempts++) {
            if (attempts == MAX_LEADER_ATTEMPTS) {
                throw new LabException(primary() + " did not become the Raft leader");
            }
            await("a Raft leader", () -> lab.nodes().contains(leader()));
            var leader = leader();
            if (lab.servers().contains(leader)) {
                switchOver();
            } else {
                lab.crash(leader);
                await("a new leader", () -> lab.servers().contains(leader()));
                lab.awaitReady(leader, TIMEOUT);
            }
            awaitLockstep();
        }
    }

    private void switchOver() {
        var oldPrimary = primary();
        lab.post(VM_PATH + "/switchover");
        await("the other server to take over", () -> !primary().equals(oldPrimary));
    }

    /** Raises the VM onto two servers, whatever its guest does meanwhile. */
    void enterLockstep() {
        setProtectionLevel("system");
        awaitLockstep();
    }

    /** Lowers the VM onto one server, and waits until the other copy is gone. */
    void leaveLockstep() {
        setProtectionLevel("restart");
        await(
                "the VM to leave lockstep and mirror its disk",
                () ->
                        vmJson().path("state").asText().equals("Running")
                                && vmJson().path("secondary").isTextual()
                                && lab.qemus(RestartTestbed.VM).size() == 1);
    }

    /** Kills the guest on one server and boots it anew, so that it reads its disk. */
    void restartGuest() {
        leaveLockstep();
        lab.post(VM_PATH + "/stop?kill=true");
        await("the VM to stop", () -> vmJson().path("state").asText().equals("Stopped"));
        lab.post(VM_PATH + "/start");
        lab.awaitGuest(guestAddress, TIMEOUT);
    }

    /** Asks for the level until the VM has it: asking again changes nothing. */
    private void setProtectionLevel(String level) {
        await(
                "the VM to be set to level " + level,
                () -> {
                    lab.post(VM_PATH + "/protect?level=" + level);
                    return vmJson().path("level").asText().equalsIgnoreCase(level);
                });
    }

    static void await(String description, BooleanSupplier condition) {
        var deadline = System.nanoTime() + TIMEOUT.toNanos();
        var lastError = "";
        while (true) {
            try {
                if (condition.getAsBoolean()) {
                    return;
                }
            } catch (LabException e) {
                // No node takes questions at the moment; that is what is waited out.
                lastError = "; last error: " + e.getMessage();
            }
            if (System.nanoTime() > deadline) {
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
