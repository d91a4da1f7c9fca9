package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Past;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.KernelBoot;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.StopMode;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;

/** Two servers for tests, their guests in one bridge. */
final class PairLab implements AutoCloseable {
    static final String VM = "web";
    private static final int GUEST = 1;

    final QemuLab a;
    final QemuLab b;

    /** What the last raise told, in order. */
    final ConcurrentLinkedQueue<String> progress = new ConcurrentLinkedQueue<>();

    private VmSpec spec;

    /** What a second server gets the VM for. */
    private PairPurpose purpose = PairPurpose.LOCKSTEP;

    PairLab() throws IOException {
        this(PairSettings.DEFAULT);
    }

    PairLab(PairSettings pairs) throws IOException {
        a = new QemuLab(0, pairs);
        try {
            b = new QemuLab(1, pairs);
        } catch (IOException | RuntimeException e) {
            a.close();
            throw e;
        }
        spec = system(a.spec(VM, GUEST, List.of(disk("root"))));
    }

    /** One processor, one disk that is mirrored, one card, unless {@link #becomes} was said. */
    VmSpec spec() {
        return spec;
    }

    void becomes(VmSpec other) {
        spec = other;
    }

    void becomes(VmSpec other, PairPurpose next) {
        spec = other;
        purpose = next;
    }

    static DiskSpec disk(String name) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 32);
    }

    /** The same, with one more word on its kernel's command line. */
    static Optional<KernelBoot> boot(VmSpec spec, String word) {
        return spec.boot()
                .map(boot ->
                        new KernelBoot(
                                boot.kernel(), boot.initrd(), boot.commandLine() + " " + word));
    }

    /** Its connections outlive several takeovers. */
    static VmSpec system(VmSpec spec) {
        return spec.withBoot(boot(spec, "sysctl.net.ipv4.tcp_syncookies=2"))
                .withLevel(Level.SYSTEM);
    }

    RunRight right(int epoch) {
        return a.right(VM, epoch);
    }

    String guestAddress() {
        return a.guestAddress(GUEST);
    }

    boolean answersIpv4(Duration limit) {
        return answers(guestAddress(), limit);
    }

    /** The link-local address of its first NIC. */
    String guestIpv6() {
        return "fe80::5054:ff:fe78:%d%%%s".formatted(10 + GUEST, a.bridge);
    }

    boolean answersIpv6(Duration limit) {
        return answers(guestIpv6(), limit);
    }

    private static boolean answers(String host, Duration limit) {
        try {
            return QemuLab.ask(host, 7, "hello", limit).equals("1 hello");
        } catch (IOException e) {
            return false;
        }
    }

    void start(QemuLab on, int epoch) throws InterruptedException {
        QemuLab.get(
                on.hypervisor()
                        .replicas()
                        .start(right(epoch), spec(), epoch == 1 ? Past.NONE : Past.RAN));
        a.awaitEcho(GUEST);
    }

    /** Prepares a second and raises. */
    List<Timing> raise(QemuLab primary, int own, QemuLab secondary, int other) {
        return QemuLab.get(raising(primary, own, secondary, other));
    }

    CompletionStage<List<Timing>> raising(QemuLab primary, int own, QemuLab secondary, int other) {
        progress.clear();
        var at =
                QemuLab.get(
                        secondary
                                .hypervisor()
                                .pairs()
                                .prepareSecondary(
                                        right(other), right(own), purpose, spec(), Past.RAN));
        return primary.hypervisor()
                .pairs()
                .raise(
                        right(own),
                        right(other),
                        at,
                        (CopyStage stage, Integer percent) -> progress.add(stage + " " + percent));
    }

    /** The VM gets a shell, and this as its second disk, /dev/vdb. */
    void withDataDisk(DiskSpec data, PairPurpose next) {
        becomes(
                spec.withBoot(boot(spec, "belay.shell=10"))
                        .withDisks(List.of(disk("root").withFastPath(data.fastPath()), data))
                        .at(next == PairPurpose.LOCKSTEP ? Level.SYSTEM : Level.RESTART),
                next);
    }

    void inGuest(String script) throws IOException {
        assertThat(
                        a.ask(
                                GUEST,
                                10,
                                "(%s) </dev/null >/tmp/out 2>&1 && echo ok || xargs </tmp/out"
                                        .formatted(script),
                                Duration.ofMinutes(2)))
                .as(script)
                .isEqualTo("ok");
    }

    /** Eight writers each cycle through their own part of /dev/vdb, and never flush. */
    void startWriters(int blocksEach) throws IOException {
        inGuest(
                "for n in 0 1 2 3 4 5 6 7; do while dd if=/dev/urandom of=/dev/vdb bs=4k oflag=direct conv=notrunc seek=$((n * %1$d)) count=%1$d; do :; done 2>/dev/null & done"
                        .formatted(blocksEach));
    }

    void awaitWrites(QemuLab on, int epoch, int count) {
        Callable<Long> written =
                () -> qmp(on, epoch).run("query-blockstats").at("/1/stats/wr_operations").asLong();
        var patiently = await().atMost(Duration.ofMinutes(2)).pollInterval(Duration.ofMillis(20));
        long before = patiently.until(written, _ -> true);
        patiently.until(written, now -> now >= before + count);
    }

    static Path file(QemuLab on, String name) {
        return on.settings.disksDir().resolve("legs").resolve(VM).resolve(name);
    }

    /** Raises, confirms that to the second server, and returns how the disks were synced. */
    String pair(QemuLab from, int own, QemuLab to, int other) {
        var how = raise(from, own, to, other).getFirst().what();
        QemuLab.get(to.hypervisor().pairs().inLockstep(right(other), right(own)));
        return how;
    }

    void kill(QemuLab on, int epoch) {
        QemuLab.get(
                on.hypervisor()
                        .replicas()
                        .stop(right(epoch).vm(), right(epoch).epoch(), StopMode.KILL));
    }

    /** How many lines the guest's disk holds. */
    long records() throws IOException {
        return Long.parseLong(a.ask(GUEST, 8, "?", Duration.ofSeconds(30)).split(" ", 2)[0]);
    }

    ProcessHandle qemu(QemuLab on, int epoch) throws IOException {
        return program(on, epoch, ReplicaFiles.Role.QEMU);
    }

    ProcessHandle program(QemuLab on, int epoch, ReplicaFiles.Role role) throws IOException {
        var right = right(epoch);
        var files = ReplicaFiles.of(on.settings.runDir(), right.vm(), right.epoch());
        var manifest = Manifest.read(files.manifest()).orElseThrow();
        var leashed =
                (role == ReplicaFiles.Role.QEMU ? manifest.qemu() : manifest.storage())
                        .orElseThrow();
        return ProcessHandle.of(leashed.program().pid()).orElseThrow();
    }

    static void signal(ProcessHandle process, String name) {
        Tool.run(Duration.ofSeconds(30), List.of("kill", "-" + name, Long.toString(process.pid())));
    }

    /**
     * Nobody finds the guests' bridge, and nothing passes it, until what this returns is closed.
     */
    Closeable withoutBridge() {
        var elsewhere = a.bridge + "x";
        rename(a.bridge, elsewhere);
        return () -> {
            rename(elsewhere, a.bridge);
            QemuLab.ip("link", "set", a.bridge, "up");
        };
    }

    private static void rename(String bridge, String name) {
        QemuLab.ip("link", "set", bridge, "down");
        QemuLab.ip("link", "set", bridge, "name", name);
    }

    PairQmp qmp(QemuLab on, int epoch) {
        return new PairQmp(right(epoch), () -> on.hypervisor().qmp(right(epoch)));
    }

    /** Of the storage daemon. */
    PairQmp disks(QemuLab on, int epoch) {
        return new PairQmp(right(epoch), () -> on.hypervisor().storageQmp(right(epoch)));
    }

    @Override
    public void close() throws IOException {
        try {
            a.close();
        } finally {
            b.close();
        }
    }
}
