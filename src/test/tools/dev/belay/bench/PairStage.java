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
final class PairStage implements AutoCloseable {
    static final Duration PATIENCE = Duration.ofSeconds(120);
    private static final Duration LOOK = Duration.ofMillis(20);
    private static final int LEADER_TRIES = 6;
    private static final String PATH = "/api/v1/vms/" + Stage.VM;

    private final Lab lab;
    private final String address;

    private PairStage(Lab lab, String address) {
        this.lab = lab;
        this.address = address;
    }

    /**
     * Brings up a lab and a VM that is to run at this level, with a mirrored disk. It may not have
     * got there yet.
     */
    static PairStage set(String level, LabOptions.Progress progress) {
        return set(level, TestVm.Disk.MIRRORED, progress);
    }

    static PairStage set(String level, TestVm.Disk disk, LabOptions.Progress progress) {
        progress.say("starting a lab and a VM with disk kind " + disk);
        var vm = TestVm.of(Stage.VM).withLevel(level).withDisk(disk).withAwait(PATIENCE);
        return set(lab -> lab.vm(vm).address());
    }

    /**
     * @param vm creates the VM, named {@link Stage#VM}, and returns its address
     */
    static PairStage set(Function<Lab, String> vm) {
        var lab = Lab.up(Stage.options());
        try {
            return new PairStage(lab, vm.apply(lab));
        } catch (RuntimeException e) {
            lab.down();
            throw e;
        }
    }

    Lab lab() {
        return lab;
    }

    /** The guest's address. */
    String address() {
        return address;
    }

    @Override
    public void close() {
        lab.down();
    }

    JsonNode vm() {
        return lab.get(PATH).orElseThrow(() -> new LabException("the VM no longer exists"));
    }

    String primary() {
        return vm().path("primary").asText();
    }

    /** The report of the VM's newest failover; missing when there was none. */
    JsonNode report() {
        var all = lab.get(PATH + "/failovers").orElseThrow();
        return all.path(all.size() - 1);
    }

    long pid(String server) {
        return lab.qemus(Stage.VM).stream()
                .filter(qemu -> qemu.node().equals(server))
                .findFirst()
                .orElseThrow(() -> new LabException(server + " has no QEMU process for the VM"))
                .pid();
    }

    boolean isInLockstep() {
        return vm().path("state").asText().equals("Lockstep");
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
                    var vm = vm();
                    return vm.path("state").asText().equals("Lockstep")
                            && vm.path("primary").asText().equals(server);
                });
    }

    boolean primaryLeads() {
        return leader().equals(primary());
    }

    private String leader() {
        return lab.get("/api/v1/health/ready").orElseThrow().path("journalLeader").asText();
    }

    /**
     * Has the journal led from the server that the VM runs on, in lockstep. Belay moves the
     * leadership away from there, but not before it has seen a better voter for ten seconds.
     */
    void letPrimaryLead() {
        for (int tries = 0; !primaryLeads(); tries++) {
            if (tries == LEADER_TRIES) {
                throw new LabException(primary() + " did not become the Raft leader");
            }
            await("a Raft leader", () -> lab.nodes().contains(leader()));
            var leader = leader();
            if (lab.servers().contains(leader)) {
                switchOver();
            } else {
                lab.crash(leader);
                await("a new leader", () -> lab.servers().contains(leader()));
                lab.awaitReady(leader, PATIENCE);
            }
            awaitLockstep();
        }
    }

    private void switchOver() {
        var first = primary();
        lab.post(PATH + "/switchover");
        await("the other server to take over", () -> !primary().equals(first));
    }

    /** Raises the VM onto two servers, whatever its guest does meanwhile. */
    void raise() {
        protect("system");
        awaitLockstep();
    }

    /** Lowers the VM onto one server, and waits until the other copy is gone. */
    void lower() {
        protect("restart");
        await(
                "the VM to leave lockstep and mirror its disk",
                () ->
                        vm().path("state").asText().equals("Running")
                                && vm().path("secondary").isTextual()
                                && lab.qemus(Stage.VM).size() == 1);
    }

    /** Kills the guest on one server and boots it anew, so that it reads its disk. */
    void restartGuest() {
        lower();
        lab.post(PATH + "/stop?kill=true");
        await("the VM to stop", () -> vm().path("state").asText().equals("Stopped"));
        lab.post(PATH + "/start");
        lab.awaitGuest(address, PATIENCE);
    }

    /** Asks for the level until the VM has it: asking again changes nothing. */
    private void protect(String level) {
        await(
                "the VM to be set to level " + level,
                () -> {
                    lab.post(PATH + "/protect?level=" + level);
                    return vm().path("level").asText().equalsIgnoreCase(level);
                });
    }

    static void await(String what, BooleanSupplier done) {
        var deadline = System.nanoTime() + PATIENCE.toNanos();
        var last = "";
        while (true) {
            try {
                if (done.getAsBoolean()) {
                    return;
                }
            } catch (LabException e) {
                // No node takes questions at the moment; that is what is waited out.
                last = "; last error: " + e.getMessage();
            }
            if (System.nanoTime() > deadline) {
                throw new LabException(
                        "timed out waiting for "
                                + what
                                + " after "
                                + PATIENCE.toSeconds()
                                + " s"
                                + last);
            }
            Stage.sleep(LOOK);
        }
    }
}
