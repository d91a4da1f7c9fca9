package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanInput.TellBackup;
import dev.belay.decision.backup.CompleteCopies;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.BackupOptions;
import dev.belay.model.VmName;
import java.time.Clock;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the backups that are due, one at a time, while this node leads the journal. When it leads
 * no more it breaks its backup off, because the next leader begins that anew.
 */
final class DailyBackups {
    /** The cluster version from which on nodes know plans of backups. */
    static final int SINCE = 2;

    private static final Logger LOG = LoggerFactory.getLogger(DailyBackups.class);

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final Backups backups;
    private final BooleanSupplier leads;
    private final ActorSystem<?> system;
    private final Clock clock;

    /**
     * What came of the last backup, until this node has read that in the journal. Before that the
     * backup looks due, and each repeat would push an older one out. Only the thread uses this.
     */
    private Optional<TellBackup> untold = Optional.empty();

    DailyBackups(
            ClusterReader reader,
            EntityRequests entities,
            Backups backups,
            BooleanSupplier leads,
            ActorSystem<?> system,
            Clock clock) {
        this.reader = reader;
        this.entities = entities;
        this.backups = backups;
        this.leads = leads;
        this.system = system;
        this.clock = clock;
    }

    void look() throws InterruptedException {
        var plans = reader.state(Singletons.BACKUPS);
        untold = untold.filter(news -> news.isNewTo(plans));
        if (untold.isEmpty()
                && !plans.all().isEmpty()
                && leads.getAsBoolean()
                && reader.isCurrent()) {
            var turn = plans.turn(clock.instant(), vm -> whole(vm).isPresent());
            if (turn.isPresent()) {
                untold = make(turn.get());
            }
        }
        if (untold.isPresent()) {
            tell(untold.get());
        }
    }

    private Optional<Present> whole(VmName name) {
        return reader.vms().stream()
                .filter(vm ->
                        vm.vm().spec().name().equals(name) && !CompleteCopies.of(vm).isEmpty())
                .findFirst();
    }

    /** Empty: nothing is to be told, and the backup stays due. */
    private Optional<TellBackup> make(BackupPlan plan) throws InterruptedException {
        var vm = whole(plan.vm());
        if (vm.isEmpty()) {
            return Optional.empty();
        }
        var daily = plan.daily();
        var began = clock.instant();
        var order =
                BackupOrders.of(reader, vm.get().vm().spec(), daily.folder(), daily.keep(), began);
        LOG.info("starting daily backup of {} to {}", plan.vm(), order.folder());
        return new BackupMonitor(system, clock, began, () -> isWanted(plan))
                .follow(backups.start(vm.get(), order, BackupOptions.DAILY))
                .map(tried -> new TellBackup(plan.vm(), plan.since(), tried));
    }

    private boolean isWanted(BackupPlan plan) {
        return leads.getAsBoolean()
                && reader.state(Singletons.BACKUPS)
                        .of(plan.vm())
                        .filter(plan::isSameWish)
                        .isPresent();
    }

    private void tell(TellBackup news) throws InterruptedException {
        try {
            var _ =
                    entities.request(Singletons.BACKUPS, news, Optional.empty())
                            .toCompletableFuture()
                            .get();
        } catch (ExecutionException e) {
            LOG.info("cannot record the backup result for {}: {}", news.vm(), e.toString());
        }
    }
}
