package dev.belay.judge;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A change of a guest's boot ID, with the faults that may have led to it. All faults since the VM
 * was last protected count, because a VM with one up-to-date copy keeps running on a fenced server,
 * and reboots only when that server rejoins.
 *
 * @param at when the new boot first replied
 * @param causesSince the start of the period in which causes are sought
 * @param status the VM's last protected status before the reboot
 * @param servers the servers that ran the old boot in that period
 * @param faults the faults and commands of that period that concern the VM
 */
record RecordedReboot(
        long at,
        long causesSince,
        VmStatusSample status,
        Set<String> servers,
        List<RecordedFault> faults) {

    String vm() {
        return status.vm();
    }

    /** Returns the VM's reboots since it was first protected. */
    static List<RecordedReboot> findAll(ChaosHistory history, String vm) {
        var firstReplyAt = new LinkedHashMap<String, Long>();
        var lastReplyAt = new HashMap<String, Long>();
        history.requests().stream()
                .filter(request -> request.vm().equals(vm))
                .filter(request -> request.port() == ClientRequest.BOOT_ID_PORT)
                .flatMap(request -> request.reply().stream())
                .sorted(Comparator.comparingLong(ClientRequest.Reply::at))
                .forEachOrdered(reply -> {
                    var bootId = reply.text().split(" ", 2)[0];
                    firstReplyAt.putIfAbsent(bootId, reply.at());
                    lastReplyAt.put(bootId, reply.at());
                });
        var boots = List.copyOf(firstReplyAt.entrySet());
        var reboots = new ArrayList<RecordedReboot>();
        for (int i = 1; i < boots.size(); i++) {
            long newBootAt = boots.get(i).getValue();
            long oldBootAt = lastReplyAt.getOrDefault(boots.get(i - 1).getKey(), newBootAt);
            between(history, vm, Math.min(oldBootAt, newBootAt), newBootAt).ifPresent(reboots::add);
        }
        return reboots;
    }

    private static Optional<RecordedReboot> between(
            ChaosHistory history, String vm, long oldBootAt, long newBootAt) {
        var samples =
                history.samplesOf(vm).stream().filter(sample -> sample.at() <= oldBootAt).toList();
        return samples.reversed().stream()
                .filter(VmStatusSample::isProtected)
                .findFirst()
                .map(status -> {
                    long since = status.at() - RecordedFault.AFTERMATH.toNanos();
                    return new RecordedReboot(
                            newBootAt,
                            since,
                            status,
                            samples.stream()
                                    .filter(sample -> sample.at() >= status.at())
                                    .map(VmStatusSample::server)
                                    .collect(Collectors.toSet()),
                            history.faults().stream()
                                    .filter(fault -> fault.overlaps(since, newBootAt))
                                    .filter(fault -> concerns(fault, vm))
                                    .toList());
                });
    }

    private static boolean concerns(RecordedFault fault, String vm) {
        if (!fault.directlyAffectedVms().isEmpty()) {
            return fault.directlyAffectedVms().contains(vm)
                    && !Set.of("snapshot", "backup").contains(fault.kind());
        }
        if (fault.refused() && (fault.kind().startsWith("disk-") || fault.isCopyDamage())) {
            return false;
        }
        return fault.hitsOnlyTargetVm() ? fault.targetVm().equals(vm) : !fault.isRoutine();
    }
}
