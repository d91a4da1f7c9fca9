package dev.belay.qemu.libvirt;

import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this server's libvirt domains consistent with the cluster's adopted VMs, which libvirt
 * launches under Belay's control. Each VM's domain is claimed (marked as managed by Belay),
 * defined, and then tested with a {@link TrialStart}. A domain is unclaimed and removed from
 * libvirt when its VM leaves the cluster. The methods block and are not thread-safe.
 */
public final class DomainReconciler {
    private static final Logger log = LoggerFactory.getLogger(DomainReconciler.class);
    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(15);
    private static final int MAX_BACKOFF_DOUBLINGS = 5;
    private static final Duration RETEST_INTERVAL = Duration.ofHours(1);

    /**
     * An attempt to reconcile a domain. It is repeated at {@code nextDue}, or earlier if its inputs
     * change.
     */
    private record Attempt(List<Object> inputs, TimeMark nextDue, int consecutiveFailures) {}

    private final Supplier<Map<String, VmSpec>> adoptedVms;
    private final Predicate<VmName> isRunningLocally;
    private final TrialStart.TpmLauncher tpmLauncher;
    private final Map<String, Attempt> lastAttempts = new HashMap<>();
    private TimeMark nextLibvirtCheck = TimeMark.now();
    private Optional<String> libvirtError = Optional.empty();

    /**
     * Creates the reconciler.
     *
     * @param adoptedVms the adopted VMs, by UUID
     * @param isRunningLocally tests whether a VM is running on this server; trial starts do not
     *     count
     */
    public DomainReconciler(
            Supplier<Map<String, VmSpec>> adoptedVms,
            Predicate<VmName> isRunningLocally,
            TrialStart.TpmLauncher tpmLauncher) {
        this.adoptedVms = adoptedVms;
        this.isRunningLocally = isRunningLocally;
        this.tpmLauncher = tpmLauncher;
    }

    public void run() {
        var specs = adoptedVms.get();
        var uuids = new LinkedHashSet<>(specs.keySet());
        DomainClaim.readAll().forEach(claim -> uuids.add(claim.uuid()));
        lastAttempts.keySet().retainAll(uuids);
        if (uuids.isEmpty() || !Virsh.isInstalled()) {
            return;
        }
        checkLibvirtIfDue();
        for (var uuid : uuids) {
            var lastAttempt = lastAttempts.get(uuid);
            if (lastAttempt == null
                    || lastAttempt.nextDue().hasPassed()
                    || !lastAttempt.inputs().equals(currentInputs(specs.get(uuid)))) {
                LockedDomain.tryLock(uuid, Duration.ZERO)
                        .ifPresent(domain -> reconcile(uuid, domain));
            }
        }
    }

    private void checkLibvirtIfDue() {
        if (nextLibvirtCheck.hasPassed()) {
            libvirtError = captureError(() -> Virsh.local().requireSupportedVersion(false));
            nextLibvirtCheck = TimeMark.after(RETRY_INTERVAL);
        }
    }

    private List<Object> currentInputs(@Nullable VmSpec spec) {
        if (spec == null) {
            return List.of();
        }
        var adopted = spec.adopted().orElseThrow();
        var virsh = Virsh.local();
        return List.of(
                adopted,
                libvirtError,
                new LibvirtHook(virsh).isInstalled(),
                virsh.storedXml(adopted.domainName()).isEmpty(),
                DomainClaim.read(adopted.uuid()));
    }

    private void reconcile(String uuid, LockedDomain domain) {
        try (domain) {
            // Read again under the lock: the VM may have been adopted or released meanwhile.
            var spec = adoptedVms.get().get(uuid);
            var hasTriedStart = new AtomicBoolean();
            var problem =
                    spec == null
                            ? libvirtError.or(() -> captureError(domain::unclaimAndRemove))
                            : captureError(() -> claimDefineAndTest(domain, spec, hasTriedStart));
            int consecutiveFailures =
                    lastAttempts.containsKey(uuid)
                            ? lastAttempts.get(uuid).consecutiveFailures()
                            : 0;
            var delay =
                    spec == null
                            ? RETRY_INTERVAL
                            : problem.map(_ -> retryDelay(hasTriedStart.get(), consecutiveFailures))
                                    .orElse(RETEST_INTERVAL);
            lastAttempts.put(
                    uuid,
                    new Attempt(
                            currentInputs(spec),
                            TimeMark.after(delay),
                            problem.isEmpty() ? 0 : consecutiveFailures + 1));
            if (spec != null) {
                TrialStart.recordResult(spec.adopted().orElseThrow(), problem.orElse(""));
            } else {
                problem.ifPresent(reason ->
                        log.warn(
                                "Cannot remove domain {} from libvirt; will retry: {}",
                                uuid,
                                reason));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void claimDefineAndTest(LockedDomain domain, VmSpec spec, AtomicBoolean hasTriedStart)
            throws IOException {
        // Claim the domain even if this server cannot run the VM. Otherwise libvirt could start the
        // VM from an old definition.
        domain.claim(spec, true);
        var problem = libvirtError.or(() -> DomainCheck.problems(spec).stream().findFirst());
        if (problem.isPresent()) {
            throw new HypervisorException(problem.get(), true);
        }
        if (spec.hardware().hasTpm()) {
            Virsh.local().requireSupportedVersion(true);
        }
        domain.define(spec);
        boolean lastTrialSucceeded =
                TrialStart.lastResult(spec.adopted().orElseThrow()).equals(Optional.of(""));
        if (!isRunningLocally.test(spec.name()) && !(lastTrialSucceeded && hasThirdPartyHooks())) {
            hasTriedStart.set(true);
            TrialStart.run(domain, spec, tpmLauncher);
        }
    }

    private static Duration retryDelay(boolean hasTriedStart, int consecutiveFailures) {
        return hasTriedStart && hasThirdPartyHooks()
                ? RETRY_INTERVAL.multipliedBy(
                        1L << Math.min(consecutiveFailures, MAX_BACKOFF_DOUBLINGS))
                : RETRY_INTERVAL;
    }

    /**
     * Trial starts run less often if other software has installed libvirt hooks, because each trial
     * runs those hooks, and a hook may disturb the real VM on another server.
     */
    private static boolean hasThirdPartyHooks() {
        return !new LibvirtHook(Virsh.local()).thirdPartyHooks().isEmpty();
    }

    private static Optional<String> captureError(Await.Step step) {
        try {
            step.run();
            return Optional.empty();
        } catch (HypervisorException e) {
            return Optional.ofNullable(e.getMessage());
        } catch (IOException e) {
            return Optional.of("Cannot set up libvirt: " + e);
        }
    }
}
