package dev.belay.qemu.pair;

import dev.belay.decision.CopyStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.pair.PairQmp.Command;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The steps of one raise, at the primary. Until the last the guest runs, and only reads its disks
 * from where it did before; {@link ColoPrimary#leave} undoes whatever was done. Blocks.
 */
public final class ColoRaise {
    private static final Duration CONNECT_LIMIT = Duration.ofSeconds(5);

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final PairAddress at;
    private final Epoch secondary;
    private final ColoCards cards;
    private final HeldIpv6 heldIpv6;
    private final int disks;
    private final DiskCopies copies;
    private final MemoryCopy memory;
    private final EmulatedWrites written;
    private final Runnable checkAborted;
    private final RaiseNews news;

    public ColoRaise(QemuSettings settings, PairHalf half, Runnable checkAborted, RaiseNews news) {
        var replica = half.replica();
        var state = half.state();
        this.heldIpv6 = half.heldIpv6();
        this.settings = settings;
        this.manifest = replica.manifest();
        this.qmp = half.qmp();
        this.at = state.at();
        this.secondary = state.partner().epoch();
        this.cards = new ColoCards(qmp, at, manifest.spec().nics().size(), replica.files());
        this.disks = manifest.spec().disks().size();
        this.memory = new MemoryCopy(qmp, at, "x-colo");
        this.written = new EmulatedWrites(qmp);
        this.checkAborted = checkAborted;
        this.news = news;
        this.copies =
                new DiskCopies(
                        settings,
                        manifest,
                        qmp,
                        secondary,
                        manifest.spec().mirroredDisks(),
                        k -> PairCommand.remote(k, secondary),
                        (k, node) -> PairCommand.remoteNode(node, k, at));
    }

    public List<Timing> run() throws IOException {
        var laps = new Laps();
        long memoryBytes = manifest.spec().memoryMiB() * QemuImg.MIB;
        var told = stage(CopyStage.DISKS, memoryBytes);
        copies.begin(at, told, checkAborted);
        laps.lap(copies.await(told, checkAborted));
        connectCards();
        prepare();
        copyMemory();
        laps.lap("copied the memory");
        join();
        laps.lap("paused the guest and established lockstep");
        return laps.all();
    }

    private void connectCards() throws IOException {
        cards.connect();
        var connected =
                Waiting.until(
                        CONNECT_LIMIT,
                        () -> {
                            check();
                            return cards.unconnected().isEmpty();
                        });
        if (!connected) {
            throw new HypervisorException(
                    "the NIC filters cannot connect to the other server: " + cards.unconnected(),
                    true);
        }
    }

    /** Whatever need not wait until the guest is paused, which its clients notice. */
    private void prepare() throws IOException {
        heldIpv6.start();
        cards.prepare();
        written.check();
    }

    private void copyMemory() {
        memory.run(
                QmpClient.arguments()
                        .put(
                                "x-checkpoint-delay",
                                settings.pairs().checkpointDelay(manifest.spec()).toMillis()),
                stage(CopyStage.MEMORY, 0),
                this::check);
    }

    private void check() {
        checkAborted.run();
        copies.check();
    }

    private RaiseProgress stage(CopyStage stage, long after) {
        return new RaiseProgress(stage, settings.pairs().stall(), news, after);
    }

    // --- The last step -------------------------------------------------------------------------

    /** The guest is paused: nothing changes on its disks and nothing comes out of its cards. */
    private void join() {
        news.at(CopyStage.LOCKSTEP, 0);
        // First of all: what clients send until then never reaches the other one.
        cards.filter();
        copies.forgetBitmaps();
        copies.finish();
        qmp.all(IntStream.range(0, disks).boxed().flatMap(this::onBoth));
        news.at(CopyStage.LOCKSTEP, 50);
        checkAborted.run();
        written.reportAll();
        var joined =
                memory.finish("colo", settings.pairs().join(), checkAborted)
                        && Waiting.until(
                                settings.pairs().join(),
                                () -> {
                                    checkAborted.run();
                                    return qmp.status().equals("running");
                                });
        if (!joined) {
            throw new HypervisorException(
                    "lockstep was not established within "
                            + settings.pairs().join().toMillis()
                            + " ms; QEMU reports '"
                            + qmp.migration()
                            + "' and '"
                            + qmp.status()
                            + "'",
                    true);
        }
        news.at(CopyStage.LOCKSTEP, 100);
    }

    private Stream<Command> onBoth(int k) {
        var quorum = PairCommand.quorum(k, secondary);
        var nodes =
                manifest.spec().disks().get(k).isTpm()
                        ? Stream.of(
                                PairCommand.quorumNode(
                                        k, secondary, PairCommand.remote(k, secondary)))
                        : Stream.of(
                                PairCommand.replicationNode(k, secondary),
                                PairCommand.quorumNode(
                                        k, secondary, PairCommand.replication(k, secondary)));
        return Stream.of(
                        nodes.map(node -> new Command("blockdev-add", node)),
                        Stream.of(PairQmp.reopened(k, quorum)),
                        RollingBitmaps.create(quorum))
                .flatMap(commands -> commands);
    }
}
