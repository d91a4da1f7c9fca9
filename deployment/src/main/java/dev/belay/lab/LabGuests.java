package dev.belay.lab;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.lab.Lab.Guest;
import dev.belay.lab.Lab.Qemu;
import dev.belay.os.TimeMark;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import tools.jackson.databind.node.ObjectNode;

/**
 * Creates the VMs of a lab (a local test cluster), probes their guests over the client network, and
 * finds their QEMU processes.
 */
record LabGuests(LabHandle lab) {
    private static final int PROBE_PORT = 9;
    private static final long POLL_MILLIS = 100;
    private static final long REPORT_INTERVAL_SECONDS = 5;

    List<Qemu> qemus(String vm) {
        return newestQemuPerServer(vm, _ -> true);
    }

    List<Qemu> unpausedQemus(String vm) {
        return newestQemuPerServer(vm, process -> !process.isStopped());
    }

    private List<Qemu> newestQemuPerServer(String vm, Predicate<NodeProcesses.ProcessInfo> filter) {
        // In some Belay releases, a comma and further options follow the VM's name.
        var nameOption = Pattern.compile(" -name guest=" + Pattern.quote(vm) + "[ ,]");
        var qemus = new ArrayList<Qemu>();
        for (var node : lab.servers()) {
            lab.processes(node).listProcesses().stream()
                    .filter(process -> isQemu(process.commandLine()))
                    .filter(process -> nameOption.matcher(process.commandLine()).find())
                    .filter(filter)
                    .max(
                            Comparator.comparingLong(NodeProcesses.ProcessInfo::startTimeTicks)
                                    .thenComparingLong(NodeProcesses.ProcessInfo::pid))
                    .ifPresent(process ->
                            qemus.add(new Qemu(node, process.pid(), process.startTimeTicks())));
        }
        return qemus;
    }

    /**
     * Returns whether a process is QEMU itself rather than a launcher, which has QEMU's command
     * among its arguments. The launchers are Belay's watchdog ({@code leash}), {@code env} and
     * wrapper scripts.
     *
     * @param commandLine may be empty, which happens briefly during {@code exec}
     */
    static boolean isQemu(String commandLine) {
        var executable = commandLine.split(" ", 2)[0];
        return commandLine.contains("qemu-system")
                && !executable.endsWith("leash")
                && !executable.matches("(.*/)?((ba|da)?sh|env)");
    }

    /**
     * Creates a test VM and waits until its guest responds. A boot timeout of zero skips the wait.
     *
     * <p>Lockstep (level {@code SYSTEM}) is enabled only after that wait, because an emulated guest
     * boots faster without it.
     */
    Guest createVm(TestVm vm) {
        return vm.level().equals("SYSTEM") && !vm.bootTimeout().isZero()
                ? startLockstep(createAndAwaitBoot(vm.withLevel("RESTART")))
                : createAndAwaitBoot(vm);
    }

    private Guest startLockstep(Guest guest) {
        LabApi.post(
                lab.apiUris(),
                "/api/v1/vms/" + guest.name() + "/protect?level=system",
                LabStore.JSON.createObjectNode());
        lab.progress().report("Starting lockstep for VM " + guest.name() + ".");
        return guest;
    }

    private Guest createAndAwaitBoot(TestVm vm) {
        vm.createSharedDiskIfNeeded(lab.sharedDirectory());
        var guest =
                createFromSpec(
                        vm.name(),
                        address -> vm.toSpecJson(lab.state(), address, lab.sharedDirectory()));
        if (!vm.bootTimeout().isZero()) {
            awaitGuest(guest.address(), vm.bootTimeout());
        }
        return guest;
    }

    /** Returns the VM's address, allocating a free one if necessary. */
    String reserveAddress(String vm) {
        var state =
                lab.store()
                        .update(
                                lab.name(),
                                current ->
                                        current.guestAddresses().containsKey(vm)
                                                ? current
                                                : current.withGuestAddress(
                                                        vm,
                                                        LabPlan.firstFreeGuestAddress(
                                                                current.number(),
                                                                current.guestAddresses()
                                                                        .values())));
        return String.valueOf(state.guestAddresses().get(vm));
    }

    Guest createFromSpec(String vm, Function<String, ObjectNode> specForAddress) {
        var address = reserveAddress(vm);
        LabApi.post(lab.apiUris(), "/api/v1/vms", specForAddress.apply(address));
        lab.progress().report("VM " + vm + " created with address " + address);
        return new Guest(vm, address);
    }

    void awaitLockstep(String vm, Duration timeout) {
        var deadline = TimeMark.after(timeout);
        var lastExplanation = "";
        while (true) {
            var status = LabApi.get(lab.apiUris(), "/api/v1/vms/" + vm);
            var explanation =
                    status.map(view -> view.path("explanation").asString("")).orElse("Not found.");
            if (!explanation.equals(lastExplanation)) {
                lastExplanation = explanation;
                lab.progress().report("VM " + vm + ": " + explanation);
            }
            if (status.filter(view -> view.path("state").asString("").equals("Lockstep"))
                    .isPresent()) {
                return;
            }
            if (deadline.hasPassed()) {
                throw new LabException(
                        "VM %s did not establish lockstep within %d s: %s Belay keeps trying; check progress with `belay vm show %s --lab %s`"
                                .formatted(vm, timeout.toSeconds(), explanation, vm, lab.name()));
            }
            Shell.sleep(4 * POLL_MILLIS);
        }
    }

    /** Waits until the guest responds, and returns its response. */
    String awaitGuest(String address, Duration timeout) {
        var startedAt = TimeMark.now();
        var lastReportAt = startedAt;
        while (true) {
            var response = probe(address);
            if (response.isPresent()) {
                lab.progress().report("The guest at " + address + " is up.");
                return response.get();
            }
            if (startedAt.isOlderThan(timeout)) {
                throw new LabException(
                        "the guest at "
                                + address
                                + " did not respond on port "
                                + PROBE_PORT
                                + " within "
                                + timeout.toSeconds()
                                + " s; run `belay vm list --lab "
                                + lab.name()
                                + "` to check its state");
            }
            if (lastReportAt.isOlderThan(Duration.ofSeconds(REPORT_INTERVAL_SECONDS))) {
                lastReportAt = TimeMark.now();
                lab.progress().report("waiting for the guest at " + address);
            }
            Shell.sleep(POLL_MILLIS);
        }
    }

    private static Optional<String> probe(String address) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, PROBE_PORT), 500);
            socket.setSoTimeout(1000);
            socket.getOutputStream().write('\n');
            var firstByte = socket.getInputStream().readNBytes(1);
            if (firstByte.length == 0) {
                return Optional.empty();
            }
            var line = new ByteArrayOutputStream();
            line.writeBytes(firstByte);
            for (int nextByte = firstByte[0]; nextByte != '\n' && line.size() < 200; ) {
                nextByte = socket.getInputStream().read();
                if (nextByte < 0) {
                    break;
                }
                line.write(nextByte);
            }
            return Optional.of(line.toString(UTF_8).strip());
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
