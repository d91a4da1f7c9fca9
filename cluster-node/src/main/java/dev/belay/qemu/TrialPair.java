package dev.belay.qemu;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.BootClock;
import dev.belay.os.Directories;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * A guest of a few MiB without a system, on this server alone, goes through what a VM at level
 * SYSTEM goes through: it is brought into lockstep, passes checkpoints, loses its first QEMU and
 * runs on in the second. All by the code that does it for real VMs, in folders, with taps and on
 * ports of its own. Blocks.
 *
 * <p>Whatever happens to the node's process meanwhile, the leashes end it all at the limit.
 */
final class TrialPair implements LockstepProof.Trial {
    private static final Incarnation LIFE = new Incarnation(1);
    private static final int MEMORY_MIB = 16;
    private static final int CHECKPOINTS = 2;
    private static final VmName VM = new VmName("trial");

    private final List<Path> folders;
    private final QemuSettings firstSettings;
    private final QemuHypervisor first;
    private final QemuHypervisor second;
    private String doing = "preparing the test";

    /**
     * @param machine as it is configured: a type or a kind of them
     */
    TrialPair(QemuSettings node, String machine) {
        folders = List.of(run(node), data(node));
        firstSettings = half(node, machine, "a");
        first = new QemuHypervisor(firstSettings);
        second = new QemuHypervisor(half(node, machine, "b"));
    }

    private static Path run(QemuSettings node) {
        return node.runDir().resolve("trial");
    }

    private static Path data(QemuSettings node) {
        return node.disksDir().resolve("trial");
    }

    private static QemuSettings half(QemuSettings node, String machine, String name) {
        for (var attempt = 0; ; attempt++) {
            var half =
                    new QemuSettings(
                            node.system(),
                            node.storageDaemon(),
                            node.img(),
                            node.leash(),
                            node.accel(),
                            machine,
                            node.cpu(),
                            run(node).resolve(name),
                            data(node).resolve(name),
                            node.serverName() + " " + name + attempt,
                            "127.0.0.1",
                            // These leashes are no sign that a VM lives here.
                            0,
                            node.killBudget(),
                            node.patience(),
                            PairSettings.TRIAL,
                            node.confinement());
            // Short hashes: whoever has the node's own would take the taps of its VMs away.
            if (!TapNames.of(half).equals(TapNames.of(node))) {
                return half;
            }
        }
    }

    /** Fails with what it was doing when it did not work. */
    @Override
    public void run(Duration limit) {
        var end = TimeMark.after(limit);
        try {
            removeAll();
            steps(end);
        } catch (IOException | RuntimeException e) {
            throw new HypervisorException(
                    "error while "
                            + doing
                            + ": "
                            + (e instanceof HypervisorException ? e.getMessage() : e.toString()),
                    false);
        }
    }

    private void steps(TimeMark end) throws IOException {
        var primary = new RunRight(VM, new Epoch(1), new ServerName("a"), LIFE);
        var secondary = new RunRight(VM, new Epoch(2), new ServerName("b"), LIFE);
        var bridge = TapNames.of(firstSettings).prefix() + "br";
        var spec = spec(bridge);
        var deadline = BootClock.nanos() + end.remaining().toNanos();
        first.replicas().extend(LIFE, deadline);
        second.replicas().extend(LIFE, deadline);
        Taps.makeBridge(bridge);
        doing = "starting the primary";
        get(first.replicas().start(primary, spec, Past.NONE), end);
        doing = "starting the secondary";
        var at =
                get(
                        second.pairs()
                                .prepareSecondary(
                                        secondary, primary, PairPurpose.LOCKSTEP, spec, Past.NONE),
                        end);
        doing = "establishing lockstep";
        get(first.pairs().raise(primary, secondary, at, (_, _) -> {}), end);
        get(second.pairs().inLockstep(secondary, primary), end);
        doing = "waiting for checkpoints";
        var passed =
                Waiting.until(
                        end.remaining(),
                        () -> first.checkpoints(primary) >= CHECKPOINTS);
        if (!passed) {
            throw new HypervisorException(
                    "only %d of %d completed".formatted(first.checkpoints(primary), CHECKPOINTS),
                    false);
        }
        doing = "failing over to the secondary";
        get(first.replicas().stop(VM, primary.epoch(), StopMode.KILL), end);
        get(second.pairs().goSolo(secondary, primary), end);
        if (second.replicas().running().stream()
                .noneMatch(status ->
                        status.running() && status.pairRole() instanceof PairRole.Alone)) {
            throw new HypervisorException(
                    "the secondary is not running: " + second.replicas().running(), false);
        }
    }

    private static VmSpec spec(String bridge) {
        return VmSpec.of(VM, MEMORY_MIB)
                .withDisks(
                        List.of(
                                new DiskSpec(
                                        "root", DiskKind.MIRRORED, Optional.empty(), "raw", 1)))
                .withNics(List.of(new NicSpec(bridge, "52:54:00:00:00:01", Optional.empty())))
                .withLevel(Level.SYSTEM)
                .withPriority(0);
    }

    private static <T> T get(CompletionStage<T> stage, TimeMark end) {
        return Waiting.reply(
                stage.toCompletableFuture()
                        .copy()
                        .orTimeout(end.remaining().toNanos(), TimeUnit.NANOSECONDS)
                        .exceptionallyCompose(e ->
                                CompletableFuture.failedFuture(
                                        e instanceof java.util.concurrent.TimeoutException
                                                ? new HypervisorException("timed out", true)
                                                : e)));
    }

    /** Also what an earlier process of the node left in the middle. */
    private void removeAll() throws IOException {
        Waiting.reply(first.replicas().clean());
        Waiting.reply(second.replicas().clean());
        for (var folder : folders) {
            Directories.delete(folder);
        }
    }

    /** Whether one was begun here that may have left something. */
    static boolean hasLeft(QemuSettings node) {
        return Files.exists(run(node)) || Files.exists(data(node));
    }

    /** Nothing of it is left. */
    @Override
    public void close() throws IOException {
        try {
            removeAll();
        } finally {
            first.close();
            second.close();
        }
    }
}
