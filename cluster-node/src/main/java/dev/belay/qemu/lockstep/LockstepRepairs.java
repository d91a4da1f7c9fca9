package dev.belay.qemu.lockstep;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.model.spec.Firmware;
import dev.belay.os.Sha256;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Enables each {@link LockstepRepair} only for a QEMU build on which it passed its self-test. */
public record LockstepRepairs(QemuSettings settings) {
    private static final Logger log = LoggerFactory.getLogger(LockstepRepairs.class);

    public static final Duration RETRY_INTERVAL = Duration.ofMinutes(5);

    private static final Set<LockstepRepair> ALL = Set.of(LockstepRepair.values());

    /** Keyed by {@link #fingerprint}. */
    private static final Map<String, Set<LockstepRepair>> RESULTS = new ConcurrentHashMap<>();

    /** Call this before QEMU is launched. */
    public void enableIfProven(LockstepRepair repair, Replica replica) throws IOException {
        if (isProven(repair)) {
            Files.writeString(replica.files().repairMarker(repair), "");
        } else {
            Files.deleteIfExists(replica.files().repairMarker(repair));
        }
    }

    /** Returns whether the replica has Secure Boot, but was not started with its repair. */
    public static boolean lacksFlashRepair(Replica replica) {
        return needsFlashRepair(replica)
                && Files.notExists(replica.files().repairMarker(LockstepRepair.FLASH));
    }

    private static boolean needsFlashRepair(Replica replica) {
        return replica.spec().firmware() == Firmware.UEFI_SECURE
                && replica.spec().adopted().isEmpty();
    }

    /**
     * Inspects the process, because the loader only warns about a library that it cannot preload.
     */
    static boolean isLoaded(LockstepRepair repair, Replica replica) throws IOException {
        var maps =
                Path.of("/proc/" + replica.manifest().qemu().orElseThrow().program().pid(), "maps");
        return Files.readString(maps, ISO_8859_1).contains(repair.baseName());
    }

    public static void requireFlashRepairIfNeeded(Replica replica) throws IOException {
        if (needsFlashRepair(replica) && !isLoaded(LockstepRepair.FLASH, replica)) {
            throw new HypervisorException(
                    "%s was started without support for Secure Boot in lockstep. Stop and start the VM, or live-migrate it at level component."
                            .formatted(replica.replicaId().vm()),
                    false);
        }
    }

    /** Blocks for about a second if this QEMU build has not been tested yet. */
    public boolean isProven(LockstepRepair repair) {
        try {
            return RESULTS.computeIfAbsent(fingerprint(), this::loadOrTest).contains(repair);
        } catch (IOException e) {
            log.warn("Cannot read the lockstep repairs for QEMU: {}", e.toString());
            return false;
        }
    }

    private String fingerprint() throws IOException {
        var text = new StringBuilder(QemuBuild.of(settings.qemuBinary()).toString());
        for (var repair : LockstepRepair.values()) {
            text.append(Files.readString(repair.library(settings), ISO_8859_1));
        }
        return Sha256.hex(text.toString()).substring(0, 12);
    }

    private Set<LockstepRepair> loadOrTest(String fingerprint) {
        var marker =
                settings.pairs()
                        .selfTestResultsDir()
                        .map(dir -> dir.resolve("repairs-" + fingerprint));
        if (marker.filter(Files::exists).isPresent()) {
            return ALL;
        }
        var proven = EnumSet.noneOf(LockstepRepair.class);
        try {
            RepairSelfTest.run(settings, ALL, proven);
            if (!proven.equals(ALL)) {
                log.warn(
                        "The lockstep repairs {} failed their self-test with {}, and stay disabled",
                        ALL.stream().filter(Predicate.not(proven::contains)).toList(),
                        settings.qemuBinary());
            } else if (marker.isPresent()) {
                Files.createDirectories(marker.get().resolveSibling(""));
                Files.writeString(marker.get(), "");
            }
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "The self-test of the lockstep repairs failed with {}: {}",
                    settings.qemuBinary(),
                    e.toString());
            // There was no verdict. The server may just have been overloaded.
            CompletableFuture.delayedExecutor(RETRY_INTERVAL.toSeconds(), TimeUnit.SECONDS)
                    .execute(() -> RESULTS.remove(fingerprint));
        }
        return Set.copyOf(proven);
    }
}
