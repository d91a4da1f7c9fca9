package dev.belay.qemu;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.job.FileTransfer;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Threads;
import dev.belay.qemu.site.SiteWire;
import dev.belay.qemu.site.TransferRequest;
import dev.belay.replica.DataChannel;
import dev.belay.replica.SiteOperations;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Serves this server's disks to other sites, and tests its standbys. */
record QemuSiteOperations(HypervisorContext context, BackupLauncher backups)
        implements SiteOperations {
    @Override
    public CompletionStage<DataChannel> serve(
            VmName vm, Optional<BackupJob.Disks> disks, String request) {
        var transfer = new FileTransfer();
        Threads.daemon("site-transfer-" + vm)
                .start(() ->
                        transfer.sendWhole(() ->
                                answer(
                                        vm,
                                        disks,
                                        SiteWire.parse(
                                                request.getBytes(UTF_8), TransferRequest.class))));
        return CompletableFuture.completedFuture(transfer);
    }

    private byte[] answer(VmName vm, Optional<BackupJob.Disks> disks, TransferRequest request)
            throws IOException {
        if (disks.isEmpty()) {
            return context.siteSessions().answer(vm, request);
        }
        return context.siteSessions()
                .open(
                        vm,
                        request,
                        onRelease -> {
                            // The session is registered by now, so a later backup will end it.
                            if (context.vmsInBackupOrResize().contains(vm)) {
                                throw new IOException(
                                        "A backup, snapshot or resize is using the disks");
                            }
                            return backups.locate(disks.get(), onRelease);
                        });
    }

    @Override
    public List<StandbyStatus> standbys() {
        return context.standbys().statuses();
    }

    @Override
    public CompletionStage<DataChannel> test(String id, VmSpec spec) {
        return context.isolatedGuests()
                .test(
                        spec,
                        boot ->
                                context.standbys()
                                        .hold(
                                                id,
                                                () ->
                                                        boot.end(
                                                                "the standby is being taken over or deleted")));
    }
}
