package dev.belay.qemu.libvirt;

import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps this server's libvirt in step with the cluster's adopted VMs. For one thread. Blocks. */
public final class DomainSync {
    private static final Logger log = LoggerFactory.getLogger(DomainSync.class);
    private static final Duration RETRY = Duration.ofSeconds(15);
    private static final int MAX_DOUBLINGS = 5;
    private static final Duration RETEST = Duration.ofHours(1);

    /** What the last trial depended on, and when the next one is due. */
    private record Tried(List<Object> conditions, TimeMark due, int failures) {}

    private final Supplier<Map<String, VmSpec>> vms;
    private final Predicate<VmName> hasInstance;
    private final TrialStart.Tpm tpm;
    private final Map<String, Tried> tried = new HashMap<>();
    private TimeMark nextPing = TimeMark.now();
    private Optional<String> outage = Optional.empty();

    /**
     * @param vms the adopted VMs, by UUID
     * @param hasInstance whether this node has had libvirt start the VM, other than for a trial
     */
    public DomainSync(
            Supplier<Map<String, VmSpec>> vms, Predicate<VmName> hasInstance, TrialStart.Tpm tpm) {
        this.vms = vms;
        this.hasInstance = hasInstance;
        this.tpm = tpm;
    }

    public void run() {
        var known = vms.get();
        var uuids = new LinkedHashSet<>(known.keySet());
        Claim.all().forEach(claim -> uuids.add(claim.uuid()));
        tried.keySet().retainAll(uuids);
        if (uuids.isEmpty() || !Virsh.isInstalled()) {
            return;
        }
        ping();
        for (var uuid : uuids) {
            var last = tried.get(uuid);
            if (last == null
                    || last.due().hasPassed()
                    || !last.conditions().equals(conditions(known.get(uuid)))) {
                Domain.tryLock(uuid, Duration.ZERO).ifPresent(domain -> sync(uuid, domain));
            }
        }
    }

    private void ping() {
        if (nextPing.hasPassed()) {
            outage = failure(() -> Virsh.local().version(false));
            nextPing = TimeMark.after(RETRY);
        }
    }

    private List<Object> conditions(@Nullable VmSpec spec) {
        if (spec == null) {
            return List.of();
        }
        var adopted = spec.adopted().orElseThrow();
        var virsh = Virsh.local();
        return List.of(
                adopted,
                outage,
                new Hook(virsh).isInstalled(),
                virsh.stored(adopted.domain()).isEmpty(),
                Claim.of(adopted.uuid()));
    }

    private void sync(String uuid, Domain domain) {
        try (domain) {
            // Read again under the lock: the VM may have been adopted or released meanwhile.
            var spec = vms.get().get(uuid);
            var problem =
                    spec == null
                            ? outage.or(() -> failure(domain::abandon))
                            : failure(() -> prepare(domain, spec));
            int failures = tried.containsKey(uuid) ? tried.get(uuid).failures() : 0;
            var delay =
                    spec == null
                            ? RETRY
                            : problem.map(why -> retryDelay(why, failures)).orElse(RETEST);
            tried.put(
                    uuid,
                    new Tried(
                            conditions(spec),
                            TimeMark.after(delay),
                            problem.isEmpty() ? 0 : failures + 1));
            if (spec != null) {
                TrialStart.record(spec.adopted().orElseThrow(), problem.orElse(""));
            } else {
                problem.ifPresent(why ->
                        log.warn(
                                "Cannot remove domain {} from libvirt; will retry: {}", uuid, why));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void prepare(Domain domain, VmSpec spec) throws IOException {
        // Also on a server that cannot run the VM: it may have an old definition.
        domain.claim(spec, true);
        var problem = outage.or(() -> DomainCheck.problems(spec).stream().findFirst());
        if (problem.isPresent()) {
            throw new HypervisorException(problem.get(), true);
        }
        if (spec.hardware().hasTpm()) {
            Virsh.local().version(true);
        }
        domain.define(spec);
        boolean hasPassed = TrialStart.result(spec.adopted().orElseThrow()).equals(Optional.of(""));
        if (!hasInstance.test(spec.name()) && !(hasPassed && hasOtherHooks())) {
            TrialStart.run(domain, spec, tpm);
        }
    }

    private static Duration retryDelay(String problem, int failures) {
        return problem.startsWith(TrialStart.FAILED) && hasOtherHooks()
                ? RETRY.multipliedBy(1L << Math.min(failures, MAX_DOUBLINGS))
                : RETRY;
    }

    /** Each trial runs them, which may disturb the VM on another server. */
    private static boolean hasOtherHooks() {
        return !new Hook(Virsh.local()).others().isEmpty();
    }

    private static Optional<String> failure(Waiting.Step step) {
        try {
            step.take();
            return Optional.empty();
        } catch (HypervisorException e) {
            return Optional.ofNullable(e.getMessage());
        } catch (IOException e) {
            return Optional.of("Cannot set up libvirt: " + e);
        }
    }
}
