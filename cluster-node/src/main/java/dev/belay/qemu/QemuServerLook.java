package dev.belay.qemu;

import dev.belay.cluster.QemuBuilds;
import dev.belay.decision.Qemu;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.cluster.Transfer;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.fit.StartProofs;
import dev.belay.model.Adopted;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.LegInventory;
import dev.belay.qemu.libvirt.Claim;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.ConsoleLogs;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.BackupStore;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore;
import dev.belay.replica.LoadHistory;
import dev.belay.replica.LockstepFigures;
import dev.belay.replica.ServerLook;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** {@link ServerLook} on a server with QEMU. */
final class QemuServerLook implements ServerLook {
    private static final Logger log = LoggerFactory.getLogger(QemuServerLook.class);
    private static final Duration TRIAL_WAIT = Duration.ofSeconds(5);
    private static final long TRIAL_POLL_MILLIS = 100;

    private final SharedParts shared;
    private final InstalledQemu installed;
    private final RememberedChecks remembered;
    private final LegInventory inventory;
    private final Pairs pairs;
    private final PairRaises raises;
    private final ReplicaStarts starts;
    private final CompletableFuture<List<String>> firstProblems = new CompletableFuture<>();

    private final Backups backups;
    private final Verifications verifications;

    private final LoadHistory load = new LoadHistory();
    private final AtomicBoolean looked = new AtomicBoolean();

    QemuServerLook(
            SharedParts shared,
            InstalledQemu installed,
            Pairs pairs,
            PairRaises raises,
            ReplicaStarts starts) {
        this.starts = starts;
        this.shared = shared;
        this.installed = installed;
        this.remembered = new RememberedChecks(shared.specCheck()::problems, System::nanoTime);
        this.inventory = new LegInventory(shared.settings());
        this.pairs = pairs;
        this.backups = new Backups(shared, pairs);
        this.raises = raises;
        this.verifications = new Verifications(shared, pairs);
    }

    /**
     * As found by the first call, which waits a moment for that. Nobody looks before: it runs QEMU
     * several times, and until what runs here is adopted and its lease renewed, that is time that
     * its leashes do not have.
     */
    @Override
    public List<String> problems() {
        if (looked.compareAndSet(false, true)) {
            // Now, so that the first failover does not wait for it.
            VmWork.inBackground("test confinement", shared.confinement()::applies);
            VmWork.inBackground("check the installation", shared.installation()::problems)
                    .whenComplete((problems, failure) -> {
                        if (failure == null) {
                            firstProblems.complete(problems);
                        } else {
                            firstProblems.completeExceptionally(failure);
                        }
                    });
        }
        return Waiting.reply(firstProblems);
    }

    /** Not before {@link #problems} is asked, for the same reason. */
    @Override
    public Optional<Qemu> qemu() {
        return looked.get() ? installed.now() : Optional.empty();
    }

    @Override
    public QemuBuilds qemuBuilds() {
        return shared.qemus();
    }

    @Override
    public ImageStore images() {
        return shared.images();
    }

    /** For tests. */
    boolean hasLooked() {
        return looked.get();
    }

    @Override
    public CompletionStage<Fitness> fit(VmSpec wished) {
        var spec = shared.images().paths().in(wished);
        return VmWork.inBackground("check " + spec.name(), () -> fitness(spec))
                .thenCombine(
                        VmWork.inBackground(
                                "inspect the images of " + spec.name(),
                                () -> shared.specCheck().formats(spec)),
                        (said, formats) -> new Fitness(said.problems(), said.warnings(), formats));
    }

    private Fitness fitness(VmSpec spec) {
        var lacking = lacking();
        if (!lacking.isEmpty()) {
            return new Fitness(lacking, List.of(), Map.of());
        }
        var said = shared.specCheck().fitnessOfNew(spec);
        var warnings = new ArrayList<>(said.warnings());
        try {
            warnings.addAll(inventory.ofEarlierCluster(spec));
        } catch (IOException e) {
            log.warn(
                    "Could not check whether a previous cluster left disks for {}", spec.name(), e);
        }
        return new Fitness(said.problems(), warnings, said.formats());
    }

    @Override
    public CompletionStage<List<String>> recheck(VmSpec wished) {
        var spec = shared.images().paths().in(wished);
        return VmWork.inBackground(
                "check " + spec.name() + " again",
                () -> {
                    var lacking = lacking();
                    if (!lacking.isEmpty()) {
                        return lacking;
                    }
                    // Asked now, so that it is known when the VM is to have a second copy.
                    installed.unproven(spec);
                    var problems = remembered.problems(shared.legs().withoutSpentImages(spec));
                    return problems.isEmpty()
                            ? spec.adopted().flatMap(this::trial).stream().toList()
                            : problems;
                });
    }

    /**
     * See {@link StartProofs}. Waits briefly for a new VM's trial, as the next check is much later.
     */
    private Optional<String> trial(Adopted adopted) {
        Waiting.until(TRIAL_WAIT, TRIAL_POLL_MILLIS, () -> TrialStart.result(adopted).isPresent());
        return Optional.of(TrialStart.result(adopted).orElse(StartProofs.PENDING))
                .filter(problem -> !problem.isEmpty())
                .or(() ->
                        Claim.of(adopted.uuid())
                                .flatMap(claim -> claim.edit(shared.settings().serverName()))
                                .map(StartProofs.NOTICE::concat));
    }

    /** Looked for again when something was or is missing: it may have come or gone since. */
    private List<String> lacking() {
        return problems().isEmpty() && shared.installation().isComplete()
                ? List.of()
                : shared.installation().problems();
    }

    @Override
    public CompletionStage<List<DiskFile>> diskFiles() {
        return VmWork.inBackground("list the local disks", inventory::all);
    }

    @Override
    public CompletionStage<Void> remove(DiskFile file) {
        return shared.work()
                .stepInTurn(
                        "remove " + file.path(),
                        file.vm(),
                        () -> {
                            if (!file.aside() && isInUse(file)) {
                                throw new HypervisorException(
                                        file.path() + " is in use. Nothing was removed.", false);
                            }
                            inventory.remove(file);
                        });
    }

    private boolean isInUse(DiskFile file) {
        return shared.replicas().all().stream()
                .filter(Replica::isThere)
                .filter(replica -> replica.right().vm().equals(file.vm()))
                .flatMap(replica -> replica.manifest().spec().disks().stream())
                .anyMatch(disk -> disk.name().equals(file.disk()));
    }

    @Override
    public CompletionStage<Optional<ConsoleLog>> console(VmName vm) {
        return VmWork.inBackground(
                "read the serial console of " + vm,
                () -> ConsoleLogs.last(shared.settings().runDir(), vm));
    }

    @Override
    public CompletionStage<GuestLine> open(VmName vm, GuestDoor door) {
        return VmWork.inBackground(
                "open the %s of %s".formatted(door.word(), vm),
                () ->
                        leading(vm)
                                .orElseThrow(() ->
                                        new HypervisorException(
                                                "VM '%s' is not running yet".formatted(vm), false))
                                .doors()
                                .open(door));
    }

    /** The replica here in which the VM's guest lives. */
    private Optional<Replica> leading(VmName vm) {
        return shared.replicas().all().stream()
                .filter(replica -> replica.right().vm().equals(vm))
                .filter(Replica::leadsGuest)
                .findFirst();
    }

    @Override
    public Optional<Duration> clockLag(VmName vm) {
        return leading(vm).flatMap(Replica::clockLag);
    }

    @Override
    public CompletionStage<GuestLine> backUp(BackupJob job) {
        return backups.begin(job);
    }

    @Override
    public List<LockstepFigures> lockstep() {
        return pairs.figures();
    }

    @Override
    public Map<VmName, Duration> copies() {
        return raises.left();
    }

    @Override
    public Map<VmName, Transfer> transfers() {
        var all = new HashMap<>(starts.transfers());
        all.putAll(raises.transfers());
        return all;
    }

    @Override
    public List<Concern> concerns(ServerName self) {
        var concerns = new ArrayList<>(verifications.concerns());
        load.lowDiskSpace(self).ifPresent(concerns::add);
        return concerns;
    }

    @Override
    public CompletionStage<GuestLine> verify(RunRight replica, boolean repair) {
        return shared.work()
                .inTurn(
                        "verify " + replica,
                        replica.vm(),
                        () -> verifications.begin(replica, repair));
    }

    @Override
    public BackupStore backups() {
        return shared.backups();
    }

    @Override
    public void sampleLoad() {
        try {
            load.add(new LoadSampler(shared.settings(), shared.replicas()).read());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public LoadHistory load() {
        return load;
    }

    @Override
    public CompletionStage<List<String>> bridges() {
        return VmWork.inBackground("list the bridges", Taps::bridgesForVms);
    }

    @Override
    public boolean isSaving(VmName vm) {
        return backups.isSaving(vm);
    }
}
