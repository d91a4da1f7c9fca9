package dev.belay.qemu.isolated;

import dev.belay.decision.backup.BootCheck;
import dev.belay.decision.replica.GuestHealth;
import dev.belay.input.FieldReader;
import dev.belay.job.ProgressJob;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.guest.GuestProbes;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.Inet4Address;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;

/** Boots one backup and judges its guest. An exception means that the backup was not tested. */
public final class RestoreTestRun {
    private static final long POLL_MILLIS = 50;
    private static final Duration PROBE_INTERVAL = Duration.ofSeconds(1);

    /**
     * A round that takes longer shows that the server has stalled, which is not the guest's fault.
     */
    private static final Duration MAX_ROUND = Duration.ofSeconds(6);

    private static final int FIRST_OWN_PORT = 1024;
    private static final int OWN_PORTS = 60_000;
    private static final int MAX_CONSOLE_CHARACTERS = 120;

    private final IsolatedBoot boot;
    private final VmSpec spec;
    private final BootCheck check;
    private final ProgressJob job;
    private final Optional<ProbeFrames> frames;
    private final List<IsolatedNic> nics = new ArrayList<>();
    private int probeCount;
    private boolean hasAskedDhcp;
    private boolean hasAddress;

    public record Verdict(boolean hasPassed, String detail) {}

    public RestoreTestRun(IsolatedBoot boot, VmSpec spec, ProgressJob job) {
        this.boot = boot;
        this.spec = spec;
        this.job = job;
        check =
                BootCheck.of(spec)
                        .orElseThrow(
                                () -> new HypervisorException(BootCheck.NOTHING_TO_CHECK, false));
        frames =
                check.port()
                        .map(port ->
                                new ProbeFrames(Inet4Address.ofLiteral(check.address()), port));
    }

    /** Blocks for at most the check's limits. */
    public Verdict run(String machineType, SavedDisks disks) throws IOException {
        job.reportWaiting("the guest to boot");
        boot.start(spec, machineType, disks);
        try {
            for (int index = 0; index < spec.nics().size(); index++) {
                nics.add(new IsolatedNic(boot.nicSocket(index)));
            }
            boot.resume();
            return judge();
        } catch (IOException e) {
            boot.requireNotEnded();
            throw e;
        } finally {
            for (var nic : nics) {
                nic.close();
            }
        }
    }

    private Verdict judge() throws IOException {
        var startedAt = TimeMark.now();
        if (!awaitAnswer(check.bootLimit(), "the guest to boot")) {
            return failure(
                    "%s did not answer within %d s"
                            .formatted(target(), check.bootLimit().toSeconds()));
        }
        long bootSeconds = Math.ceilDiv(startedAt.elapsed().toMillis(), 1000);
        job.reportWaiting("the second check");
        var secondCheckAt = TimeMark.after(check.hold());
        while (!secondCheckAt.hasPassed()) {
            var _ = exchangeFrames(probeCount);
        }
        return awaitAnswer(check.secondLimit(), "the second check")
                ? new Verdict(
                        true,
                        "%s answered after %d s, and again %d s later"
                                .formatted(target(), bootSeconds, check.hold().toSeconds()))
                : failure(
                        "%s answered after %d s, but not again %d s later"
                                .formatted(target(), bootSeconds, check.hold().toSeconds()));
    }

    private Verdict failure(String silence) throws IOException {
        var cause =
                switch (boot.runState()) {
                    case "guest-panicked" -> "The guest crashed";
                    case "shutdown" -> "The guest powered off";
                    case "running" -> {
                        if (lacksAddress() && !asksAgent()) {
                            throw new IOException(
                                    "The guest asked for its address by DHCP, which it cannot get in isolation. Give it a guest agent");
                        }
                        yield silence;
                    }
                    default ->
                            throw new IOException(
                                    "The guest was paused, probably because the backup's storage or the server's disk failed");
                };
        var output = boot.lastConsoleLine();
        return new Verdict(
                false,
                output.isEmpty()
                        ? cause
                        : cause
                                + ". Its last output: "
                                + FieldReader.toDisplayText(output, MAX_CONSOLE_CHARACTERS));
    }

    /** DHCP on another NIC does not excuse the checked one. */
    private boolean lacksAddress() {
        return hasAskedDhcp && !hasAddress;
    }

    private boolean asksAgent() {
        return frames.isEmpty() || (lacksAddress() && spec.guestAgent());
    }

    private String target() {
        return asksAgent() ? "The guest agent" : "TCP port " + check.port().orElseThrow();
    }

    private boolean awaitAnswer(Duration limit, String activity) throws IOException {
        int firstProbe = probeCount;
        for (var spent = Duration.ZERO; spent.compareTo(limit) < 0; ) {
            var roundStartedAt = TimeMark.now();
            if (!boot.runState().equals("running")) {
                return false;
            }
            job.reportWaiting(activity);
            if (asksAgent()
                    && GuestProbes.agent(boot.agentSocket()) instanceof GuestHealth.Passed) {
                return true;
            }
            for (int index = 0; index < nics.size() && frames.isPresent(); index++) {
                nics.get(index)
                        .send(
                                frames.get()
                                        .syn(
                                                spec.nics().get(index).mac(),
                                                FIRST_OWN_PORT + probeCount % OWN_PORTS));
            }
            probeCount++;
            var nextProbeAt = TimeMark.after(PROBE_INTERVAL);
            while (!nextProbeAt.hasPassed()) {
                if (exchangeFrames(firstProbe)) {
                    return true;
                }
            }
            spent = spent.plus(Collections.min(List.of(roundStartedAt.elapsed(), MAX_ROUND)));
        }
        return false;
    }

    /**
     * Returns whether the guest has accepted a connection. Its kernel repeats its answers to
     * earlier probes even after the service has died, so those do not count.
     */
    private boolean exchangeFrames(int firstProbe) throws IOException {
        if (!Await.sleepMillis(POLL_MILLIS)) {
            throw new CancellationException("Canceled.");
        }
        boot.requireNotEnded();
        boolean hasAccepted = false;
        for (var nic : nics) {
            for (var frame : nic.receive()) {
                hasAskedDhcp |= ProbeFrames.isDhcpRequestOfSystem(frame);
                hasAddress |= frames.filter(probe -> probe.showsGuestAddress(frame)).isPresent();
                var reply = frames.flatMap(probe -> probe.arpReply(frame));
                if (reply.isPresent()) {
                    nic.send(reply.get());
                }
                hasAccepted |=
                        frames.isPresent()
                                && frames.get().acceptedPort(frame).stream()
                                        .anyMatch(port ->
                                                Math.floorMod(
                                                                port - FIRST_OWN_PORT - firstProbe,
                                                                OWN_PORTS)
                                                        < probeCount - firstProbe);
            }
        }
        return hasAccepted;
    }
}
