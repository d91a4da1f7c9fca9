package dev.belay.lab;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.lab.Lab.Guest;
import dev.belay.lab.Lab.Qemu;
import dev.belay.os.TimeMark;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/** The VMs of a lab: made of the test guest, asked over the client network, seen as processes. */
record LabGuests(LabHandle lab) {
    private static final int GUEST_PORT = 9;
    private static final long LOOK_MILLIS = 100;
    private static final long REPORT_SECONDS = 5;

    List<Qemu> qemus(String vm) {
        return qemus(vm, _ -> true);
    }

    List<Qemu> runningQemus(String vm) {
        return qemus(vm, process -> !process.isStopped());
    }

    private List<Qemu> qemus(String vm, Predicate<NodeProcesses.Running> concerned) {
        // Some releases say more about the guest after its name.
        var mark = Pattern.compile(" -name guest=" + Pattern.quote(vm) + "[ ,]");
        var found = new ArrayList<Qemu>();
        for (var node : lab.servers()) {
            lab.processes(node).all().stream()
                    .filter(process -> isQemu(process.commandLine()))
                    .filter(process -> mark.matcher(process.commandLine()).find())
                    .filter(concerned)
                    .max(
                            Comparator.comparingLong(NodeProcesses.Running::startedTicks)
                                    .thenComparingLong(NodeProcesses.Running::pid))
                    .ifPresent(process ->
                            found.add(new Qemu(node, process.pid(), process.startedTicks())));
        }
        return found;
    }

    /**
     * Whether a process is a QEMU. A leash is started with the whole command of its QEMU, but is
     * none; nor is the env that starts it, or the shell of a wrapper script, which shows no command
     * at all for the moment in which QEMU takes its place.
     */
    static boolean isQemu(String commandLine) {
        var first = commandLine.split(" ", 2)[0];
        return commandLine.contains("qemu-system")
                && !first.endsWith("leash")
                && !first.matches("(.*/)?((ba|da)?sh|env)");
    }

    /**
     * Creates a VM of the test guest and, unless told otherwise, waits till it answers. To level
     * SYSTEM it is raised afterwards: under emulation QEMU does not notice when a checkpoint
     * changes code that a secondary has already translated, and a guest that boots changes its own.
     */
    Guest vm(TestVm vm) {
        return vm.level().equals("SYSTEM") && !vm.await().isZero()
                ? raised(create(vm.withLevel("RESTART")))
                : create(vm);
    }

    private Guest raised(Guest guest) {
        LabApi.post(
                lab.apis(),
                "/api/v1/vms/" + guest.name() + "/protect?level=system",
                LabStore.JSON.createObjectNode());
        lab.progress().say("Starting lockstep for VM " + guest.name() + ".");
        return guest;
    }

    private Guest create(TestVm vm) {
        vm.makeDisk(lab.sharedFolder());
        var guest = create(vm.name(), address -> vm.spec(lab.state(), address, lab.sharedFolder()));
        if (!vm.await().isZero()) {
            awaitGuest(guest.address(), vm.await());
        }
        return guest;
    }

    /** Returns the VM's address, which no other VM has. */
    String reserveAddress(String vm) {
        var state =
                lab.store()
                        .update(
                                lab.name(),
                                current ->
                                        current.guests().containsKey(vm)
                                                ? current
                                                : current.withGuest(
                                                        vm,
                                                        LabPlan.freeGuestAddress(
                                                                current.number(),
                                                                current.guests().values())));
        return String.valueOf(state.guests().get(vm));
    }

    Guest create(String vm, Function<String, ObjectNode> spec) {
        var address = reserveAddress(vm);
        LabApi.post(lab.apis(), "/api/v1/vms", spec.apply(address));
        lab.progress().say("VM " + vm + " created with address " + address);
        return new Guest(vm, address);
    }

    void awaitLockstep(String vm, Duration patience) {
        var deadline = TimeMark.after(patience);
        var said = "";
        while (true) {
            var now = LabApi.get(lab.apis(), "/api/v1/vms/" + vm);
            var how = now.map(view -> view.path("explanation").asText()).orElse("Not found.");
            if (!how.equals(said)) {
                said = how;
                lab.progress().say("VM " + vm + ": " + how);
            }
            if (now.filter(view -> view.path("state").asText().equals("Lockstep")).isPresent()) {
                return;
            }
            if (deadline.hasPassed()) {
                throw new LabException(
                        "VM %s did not establish lockstep within %d s: %s Belay keeps trying; check progress with `belay vm show %s --lab %s`"
                                .formatted(vm, patience.toSeconds(), how, vm, lab.name()));
            }
            Shell.pause(4 * LOOK_MILLIS);
        }
    }

    /** Waits till the guest at an address answers on port 9, and returns what it says. */
    String awaitGuest(String address, Duration patience) {
        var began = TimeMark.now();
        var reported = began;
        while (true) {
            var answer = ask(address);
            if (answer.isPresent()) {
                lab.progress().say("The guest at " + address + " is up.");
                return answer.get();
            }
            if (began.isOlderThan(patience)) {
                throw new LabException(
                        "the guest at "
                                + address
                                + " did not respond on port "
                                + GUEST_PORT
                                + " within "
                                + patience.toSeconds()
                                + " s; run `belay vm list --lab "
                                + lab.name()
                                + "` to check its state");
            }
            if (reported.isOlderThan(Duration.ofSeconds(REPORT_SECONDS))) {
                reported = TimeMark.now();
                lab.progress().say("waiting for the guest at " + address);
            }
            Shell.pause(LOOK_MILLIS);
        }
    }

    private static Optional<String> ask(String address) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, GUEST_PORT), 500);
            socket.setSoTimeout(1000);
            socket.getOutputStream().write('\n');
            var answer = socket.getInputStream().readNBytes(1);
            if (answer.length == 0) {
                return Optional.empty();
            }
            var rest = new ByteArrayOutputStream();
            rest.writeBytes(answer);
            for (int next = answer[0]; next != '\n' && rest.size() < 200; ) {
                next = socket.getInputStream().read();
                if (next < 0) {
                    break;
                }
                rest.write(next);
            }
            return Optional.of(rest.toString(StandardCharsets.UTF_8).strip());
        } catch (IOException e) {
            return Optional.empty();
        }
    }
}
