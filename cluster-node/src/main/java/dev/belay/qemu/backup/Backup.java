package dev.belay.qemu.backup;

import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StepNews;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.BackupOrder;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A backup on its way. It tells in lines of JSON how far it is, and at last what became of it. Who
 * stops listening breaks it off; then nothing of it is left.
 */
public final class Backup implements GuestLine {
    private static final Logger log = LoggerFactory.getLogger(Backup.class);

    private final QemuSettings settings;
    private final Replica replica;
    private final BackupOrder order;
    private final BackupFolder folder;
    private final List<Integer> disks;
    private final ImageSaving saving;
    private final DiskSnapshot snapshot;
    private final HeldSnapshot held;
    private final StepNews news = new StepNews();

    /** Why it was broken off from here; empty: it was not. */
    private volatile String fault = "";

    private Backup(
            QemuSettings settings,
            Replica replica,
            BackupOrder order,
            BackupFolder folder,
            Runnable whenOver) {
        this.settings = settings;
        this.replica = replica;
        this.order = order;
        this.folder = folder;
        this.disks = replica.manifest().spec().mirroredDisks();
        this.saving = new ImageSaving(settings);
        this.snapshot = new DiskSnapshot(replica::storageQmp, disks);
        this.held = new HeldSnapshot(settings, replica, snapshot, this::breakOff, whenOver);
    }

    /** Takes the moment that the backup shows. */
    public interface Moment {
        void take();
    }

    /** Lets the moment be taken when nothing else happens to the VM's disks. */
    public interface Turn {
        void give(Moment moment) throws IOException;
    }

    /**
     * Returns when the moment is taken that the backup shows. A target that hangs holds up nobody
     * but the thread that calls this, which should be no virtual one.
     *
     * @param whenOver is run once, also if this fails, when nothing of the backup slows the guest
     */
    public static Backup begin(
            QemuSettings settings, Replica replica, BackupOrder order, Turn turn, Runnable whenOver)
            throws IOException {
        var spec = replica.manifest().spec();
        var folder = new BackupFolder(spec.name(), Path.of(order.folder()));
        try {
            BackupOrder.refusal(spec)
                    .ifPresent(why -> {
                        throw new HypervisorException(why, false);
                    });
            folder.make();
        } catch (IOException | RuntimeException e) {
            whenOver.run();
            throw e;
        }
        var backup = new Backup(settings, replica, order, folder, whenOver);
        try {
            backup.take(turn);
        } catch (IOException | RuntimeException e) {
            backup.held.end();
            folder.giveUp();
            throw e;
        }
        Thread.ofPlatform().daemon().name("backup-" + replica.right().vm()).start(backup::run);
        return backup;
    }

    private void take(Turn turn) throws IOException {
        held.refuseWithoutRoom();
        snapshot.prepare(
                settings.disksDir()
                        .resolve(
                                "%s.%s.old"
                                        .formatted(replica.right().vm(), replica.right().epoch())));
        turn.give(snapshot::take);
        snapshot.show();
    }

    /**
     * Takes away what a process of the node left in the middle of a backup. Returns at once.
     *
     * @param isBegun whether there is a new backup, which does that itself
     */
    public static void clearAfter(Replica replica, BooleanSupplier isBegun) {
        HeldSnapshot.clearAfter(replica, isBegun);
    }

    private void breakOff(String why) {
        fault = why;
        saving.breakOff();
    }

    private void run() {
        try {
            for (int n = 0; n < disks.size(); n++) {
                save(n);
            }
            held.end();
            folder.finish(order.specification());
            removeOlder();
            news.tell(
                    Map.of(
                            "done",
                            true,
                            "server",
                            settings.serverName(),
                            "folder",
                            order.folder()));
        } catch (IOException | RuntimeException e) {
            held.end();
            log.warn("The backup of {} failed", replica.right().vm(), e);
            news.failed(fault.isEmpty() ? inWords(e) : fault);
            giveUp();
        } finally {
            news.end();
        }
    }

    private String inWords(Exception failure) {
        var why = String.valueOf(failure.getMessage());
        return why.contains("No space left")
                ? "There is no room for %s on %s. Make room there, or name another folder: older backups go only when the new one is whole."
                        .formatted(order.folder(), settings.serverName())
                : why;
    }

    private void giveUp() {
        try {
            folder.giveUp();
        } catch (IOException e) {
            log.warn("What is left of a backup cannot be removed", e);
        }
    }

    /** The new backup is whole, whatever becomes of the old ones. */
    private void removeOlder() {
        if (order.keep() == 0) {
            return;
        }
        try {
            folder.keepOnly(order.keep(), order.needed());
        } catch (IOException | RuntimeException e) {
            log.warn("Older backups of {} cannot be removed", replica.right().vm(), e);
        }
    }

    private void save(int n) throws IOException {
        int k = disks.get(n);
        var name = replica.manifest().spec().disks().get(k).name();
        var from =
                ImageSaving.address(
                        settings.nbdAddress(),
                        replica.manifest().nbdPort(),
                        DiskSnapshot.export(k));
        saving.save(
                from,
                folder.disk(name),
                percent -> news.percent((100 * n + percent) / disks.size()));
    }

    @Override
    public byte[] read() throws IOException {
        return news.next();
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("A backup takes no keys.");
    }

    /** Whoever wanted it is gone, or has read its end. */
    @Override
    public void close() {
        saving.breakOff();
        held.end();
        news.end();
    }
}
