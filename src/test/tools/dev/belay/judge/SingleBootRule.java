package dev.belay.judge;

import dev.belay.judge.ClientRequest.Reply;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that two instances of a VM never run at once. The guest reports a new boot ID each time it
 * boots. After a client has received a new boot ID, no later request may be answered with an older
 * ID.
 *
 * <p>An old instance may keep running on an isolated server, where outside clients cannot reach it.
 * To detect such an instance, clients also send requests from each server's own network.
 */
final class SingleBootRule implements HistoryRule {
    private static final String NAME = "one boot at a time";

    private record BootReply(String bootId, String network, long sentAt, Reply reply) {}

    @Override
    public List<Violation> check(ChaosHistory history) {
        return history.vms().stream()
                .flatMap(vm -> checkVm(vm, bootReplies(history, vm)).stream())
                .toList();
    }

    /** Returns the replies that contain the VM's boot ID, in chronological order. */
    private static List<BootReply> bootReplies(ChaosHistory history, String vm) {
        return history.requests().stream()
                .filter(request ->
                        request.vm().equals(vm) && request.port() == ClientRequest.BOOT_ID_PORT)
                .flatMap(request ->
                        request.reply().stream()
                                .map(reply ->
                                        new BootReply(
                                                reply.text().split(" ", 2)[0],
                                                request.network(),
                                                request.sentAt(),
                                                reply)))
                .sorted((a, b) -> Long.compare(a.reply().at(), b.reply().at()))
                .toList();
    }

    private static List<Violation> checkVm(String vm, List<BootReply> bootReplies) {
        Map<String, BootReply> firstReplyByBootId = new LinkedHashMap<>();
        bootReplies.forEach(
                bootReply -> firstReplyByBootId.putIfAbsent(bootReply.bootId(), bootReply));
        var firstReplies = List.copyOf(firstReplyByBootId.values());
        var violations = new ArrayList<Violation>();
        for (var bootReply : bootReplies) {
            int bootIndex = firstReplies.indexOf(firstReplyByBootId.get(bootReply.bootId()));
            firstReplies.stream()
                    .skip(bootIndex + 1L)
                    .filter(newerBootReply -> newerBootReply.reply().at() < bootReply.sentAt())
                    .findFirst()
                    .ifPresent(newerBootReply ->
                            violations.add(
                                    new Violation(
                                            NAME,
                                            bootReply.reply().at(),
                                            vm,
                                            "boot %s replied on network '%s' to a request sent %d ms after boot %s had replied on '%s'"
                                                    .formatted(
                                                            bootReply.bootId(),
                                                            bootReply.network(),
                                                            (bootReply.sentAt()
                                                                            - newerBootReply
                                                                                    .reply()
                                                                                    .at())
                                                                    / 1_000_000,
                                                            newerBootReply.bootId(),
                                                            newerBootReply.network()))));
        }
        return violations;
    }
}
